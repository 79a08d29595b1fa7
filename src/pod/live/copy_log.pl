# Copies the log of PostgreSQL from its input to its output and to the file in its argument, without passwords.
#
# A report is a message with its details and its statement. A password can stand in any literal of it, also before the word that
# announces it. So no SQL is parsed: if a report may have a password, each of its parts ends at the first place where one can begin.

my $HIDDEN = '[hidden]';
# Bytes above which a report loses its middle.
my $LONGEST = 1 << 20;
my $DETAIL = qr/DETAIL|HINT|QUERY|CONTEXT|LOCATION|BACKTRACE|STATEMENT/;
my $LEVEL = qr/DEBUG|INFO|LOG|NOTICE|WARNING|ERROR|FATAL|PANIC/;
# PostgreSQL's own words about logins.
my $HARMLESS = qr/_encryption| (?:authentication failed|file "|supplied|assigned|is required|or gssapi)/i;
my $WORD = "passw(?!ord$HARMLESS)|passphrase|pwd|identified\\s+by";
# For text in lower case, which is faster.
my $SUSPECT = qr{$WORD|dblink|user\s+mapping|subscription\s+\S+\s+connection|://\S{0,999}@|crypt\s*\(|scram-sha-256\$|\Q$HIDDEN\E};
my $LITERAL = qr/'|\$[^\s\$]{0,63}\$/;
my $BEGINNING = qr{["'\$]|://\K|\b(?:password\b(?!$HARMLESS)|identified\s+by)\s?\K|(?:$WORD)\w*\s*[=:]\K|\Q$HIDDEN\E}i;
# A statement with a mistake may lack the word, or the quotes.
my $ROLE = qr/\b(?:create|alter)\s+(?:role|user|group)\s+\w*\s?/i;
# A message keeps the names of such objects.
my $NAME = qr/\b(?:column|constraint|database|extension|parameter|relation|role|schema|server|subscription|user) "[\w.-]+"/;

sub without_passwords {
    my ($report) = @_;
    my $is_garbled = $report =~ / at or near "|unrecognized role option/;
    my $end;
    $end = $LITERAL if $is_garbled;
    $end = $BEGINNING if lc($report) =~ $SUSPECT;
    $end = qr/$ROLE\K|$BEGINNING/ if $is_garbled && $report =~ $ROLE;
    return $report if !$end;
    my @parts = split /^(?!\t)/m, $report;
    for (@parts) {
        # `log_line_prefix` may have quotes.
        my $prefix = s/\A(.*?\b(?:$LEVEL|$DETAIL):  )// ? $1 : '';
        $_ = substr($_, 0, $-[0]) . "$HIDDEN\n" if /$NAME(*SKIP)(*FAIL)|$end/;
        $_ = $prefix . $_;
    }
    return join '', @parts;
}

my $text = '';
# F_SETPIPE_SZ. The long messages of two sessions mix only in a full pipe.
fcntl STDIN, 1031, $LONGEST;
while (sysread STDIN, $text, $LONGEST, length $text) {
    my @reports;
    for (split /^/m, $text) {
        if (@reports && (/^\t/ || /$DETAIL:  /o)) { $reports[-1] .= $_ } else { push @reports, $_ }
    }
    # Until the server pauses, the last line may still turn out to belong to the report before it.
    my $is_complete = $text =~ /\n\z/ && !select(my $input = "\1", undef, undef, 0.01);
    $text = $is_complete ? '' : join '', splice @reports, @reports > 1 ? -2 : -1;
    substr($text, $LONGEST / 16, -$LONGEST / 16) = $HIDDEN if length $text > $LONGEST;
    my $lines = join '', map { without_passwords($_) } @reports;
    # Whole lines do not mix with those of pgctld.
    syswrite STDOUT, "postgresql:$_" for split /^/m, $lines;
    my $file;
    syswrite $file, $lines if open $file, '>>', $ARGV[0];
}

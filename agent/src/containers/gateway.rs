//! The first process of a gateway's container. It keeps passwords out of the log: Multigres v0.1.0 logs each statement that fails,
//! and errors that quote it.

use std::borrow::Cow;
use std::io::{BufRead, BufReader, Write};
use std::process::Command;

use anyhow::Result;
use regex::bytes::{Regex, RegexBuilder};
use rustix::process::Signal;

use crate::system::processes::{Event, Init, id, signal};
use crate::system::programs::Run;

pub fn run(program: &str, arguments: &[&str]) -> Result<i32> {
    let (init, filter, (log, output)) = (Init::new()?, Filter::new()?, std::io::pipe()?);
    let gateway = id(&Command::new(program).args(arguments).stdout(output).start()?);
    let copy = std::thread::spawn(move || {
        for line in BufReader::new(log).split(b'\n').map_while(Result::ok) {
            let _ = std::io::stdout().write_all(&[&*filter.pass(&line), b"\n"].concat());
        }
    });
    let code = init.supervise(gateway, |event| {
        if let Event::Stop = event {
            signal(gateway, Signal::TERM);
        }
        Ok(())
    });
    // The last lines must get through.
    let _ = copy.join();
    code
}

/// Works on the text of a record, so that its fields keep their order, and one that is cut off is filtered too.
struct Filter {
    quotes: Regex,
    statement: Regex,
    error: Regex,
}

impl Filter {
    fn new() -> Result<Self, regex::Error> {
        let new = |pattern: &str| RegexBuilder::new(pattern).unicode(false).build();
        Ok(Self {
            quotes: new(r#""msg":"[a-z ]*(query|handling message|connection error)"#)?,
            statement: new(r#","(?:query|plan)":"(?:[^"\\]|\\.)*"?"#)?,
            // An error ends at its first quote or escaped character.
            error: new(r#"("error":"[^"\\']*)(?:'|\\.)(?:[^"\\]|\\.)*"#)?,
        })
    }

    fn pass<'l>(&self, line: &'l [u8]) -> Cow<'l, [u8]> {
        if !self.quotes.is_match(line) {
            return line.into();
        }
        self.error.replace_all(&self.statement.replace_all(line, b""), b"${1}[hidden]").into_owned().into()
    }
}

//! A server of PostgreSQL's protocol whose answers come from two stubs. It listens on the socket of the pod, and on those in
//! `$ROOT/hosts/a`, `b` and `c`, which serve as host names. Without either stub, it hangs up, as if no server ran.
//!
//! - `on_login` runs for each connection, if it exists. A ping has the user `pg_isready`. With the exit code 3, the server asks
//!   for a password, and runs the stub again with `PGPASSWORD`.
//! - `on_query` gets the statements as `$1`. It prints rows with `|` between their values.
//!
//! Both run in `$ROOT` with `ROOT`, `PGDATA`, `PGHOST`, `PGUSER`, `PGDATABASE` and `PGOPTIONS`, but without the variables of the
//! script. With the exit code 1, their standard error is the server's error, which may begin with a code: `28P01: wrong`. With
//! any other but 0, the server hangs up.

use std::io::{self, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const ASKS_FOR_TLS: [u8; 4] = 80_877_103_u32.to_be_bytes();

/// It listens until it is dropped.
pub struct FakeServer {
    socket: PathBuf,
    has_ended: Arc<AtomicBool>,
}

impl FakeServer {
    pub fn start(root: &Path, host: &str) -> Self {
        let (root, host) = (root.to_owned(), root.join(host));
        std::fs::create_dir_all(&host).unwrap();
        let server = Self { socket: host.join(".s.PGSQL.5432"), has_ended: Arc::default() };
        let (listener, has_ended) = (UnixListener::bind(&server.socket).unwrap(), server.has_ended.clone());
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten().take_while(|_| !has_ended.load(Ordering::Relaxed)) {
                let variables = vec![("PGHOST", host.display().to_string())];
                let connection = Connection { stream, root: root.clone(), variables };
                std::thread::spawn(move || connection.serve());
            }
        });
        server
    }
}

impl Drop for FakeServer {
    fn drop(&mut self) {
        self.has_ended.store(true, Ordering::Relaxed);
        let _ = UnixStream::connect(&self.socket);
    }
}

struct Connection {
    stream: UnixStream,
    root: PathBuf,
    variables: Vec<(&'static str, String)>,
}

impl Connection {
    fn serve(mut self) -> io::Result<()> {
        if !self.logs_in()? {
            return Ok(());
        }
        self.send(b'R', &[0; 4])?;
        loop {
            self.send(b'Z', b"I")?;
            let (b'Q', statements) = self.message()? else { return Ok(()) };
            let answer = self.stub("on_query").arg(statements).output()?;
            match answer.status.code() {
                Some(0) => self.send_rows(&String::from_utf8_lossy(&answer.stdout))?,
                Some(1) => self.send_error(&answer)?,
                _ => return Ok(()),
            }
        }
    }

    fn logs_in(&mut self) -> io::Result<bool> {
        let mut greeting = self.body()?;
        if greeting == ASKS_FOR_TLS {
            self.stream.write_all(b"N")?;
            greeting = self.body()?;
        }
        let greeting = String::from_utf8_lossy(&greeting[4..]);
        let words: Vec<&str> = greeting.split('\0').collect();
        for (name, variable) in [("user", "PGUSER"), ("database", "PGDATABASE"), ("options", "PGOPTIONS")] {
            let pair = words.chunks(2).find(|pair| pair[0] == name);
            self.variables.push((variable, pair.map_or("", |pair| pair[1]).to_owned()));
        }
        if !self.root.join("stubs/on_login").exists() {
            return Ok(self.root.join("stubs/on_query").exists());
        }
        let mut answer = self.stub("on_login").output()?;
        if answer.status.code() == Some(3) {
            self.send(b'R', &3_u32.to_be_bytes())?;
            let (_, password) = self.message()?;
            answer = self.stub("on_login").env("PGPASSWORD", password).output()?;
        }
        if answer.status.code() == Some(1) {
            self.send_error(&answer)?;
        }
        Ok(answer.status.success())
    }

    fn stub(&self, name: &str) -> Command {
        let mut stub = Command::new("sh");
        stub.arg(self.root.join("stubs").join(name)).current_dir(&self.root).env_remove("PGPASSWORD");
        stub.env("ROOT", &self.root).env("PGDATA", self.root.join("data/pg_data"));
        stub.envs(self.variables.iter().cloned());
        stub
    }

    fn body(&mut self) -> io::Result<Vec<u8>> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let mut body = vec![0; u32::from_be_bytes(length) as usize - 4];
        self.stream.read_exact(&mut body).map(|()| body)
    }

    /// The type and the text of the next message.
    fn message(&mut self) -> io::Result<(u8, String)> {
        let mut kind = [0];
        self.stream.read_exact(&mut kind)?;
        Ok((kind[0], String::from_utf8_lossy(&self.body()?).trim_end_matches('\0').to_owned()))
    }

    fn send(&mut self, kind: u8, body: &[u8]) -> io::Result<()> {
        self.stream.write_all(&[&[kind][..], &length(body.len() + 4), body].concat())
    }

    fn send_rows(&mut self, rows: &str) -> io::Result<()> {
        for row in rows.lines() {
            let count = row.split('|').count();
            let columns = &length(count)[2..];
            // A column has an empty name and 18 bytes of properties, which a client of texts ignores.
            self.send(b'T', &[columns, &vec![0; 19 * count]].concat())?;
            let values = row.split('|').flat_map(|value| [&length(value.len()), value.as_bytes()].concat());
            self.send(b'D', &columns.iter().copied().chain(values).collect::<Vec<_>>())?;
        }
        self.send(b'C', b"SELECT\0")
    }

    fn send_error(&mut self, answer: &Output) -> io::Result<()> {
        let said = String::from_utf8_lossy(&answer.stderr);
        let coded = said.split_once(": ").filter(|(code, _)| code.len() == 5 && *code != "ERROR");
        let (code, message) = coded.unwrap_or(("XX000", &said));
        self.send(b'E', format!("SERROR\0C{code}\0M{}\0\0", message.trim_end()).as_bytes())
    }
}

fn length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes).unwrap().to_be_bytes()
}

//! Requests and answers, as python/binding_adapter.py describes them.

use std::collections::HashMap;

use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::{BorrowedMessage, Header, Headers, Message, OwnedHeaders};
use serde::Deserialize;
use serde_json::{Value, json};

/// The arguments of all calls. Each call has a few of them.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub call: String,
    pub client: u32,
    pub consumer: u32,
    pub settings: HashMap<String, Value>,
    pub topic: String,
    pub partitions: i32,
    pub replicas: i32,
    pub configs: HashMap<String, String>,
    pub partition: i32,
    pub offset: i64,
    pub offsets: Vec<(i32, i64)>,
    pub time_ms: i64,
    pub records: Vec<Record>,
    pub most: usize,
}

#[derive(Deserialize)]
pub struct Record {
    pub key: Option<String>,
    pub value: Option<String>,
    headers: Vec<(String, Option<String>)>,
    pub partition: Option<i32>,
    pub timestamp_ms: Option<i64>,
}

impl Record {
    pub fn owned_headers(&self) -> OwnedHeaders {
        self.headers.iter().fold(OwnedHeaders::new(), |all, (key, text)| all.insert(Header { key, value: bytes_of(text).as_ref() }))
    }
}

pub fn bytes_of(text: &Option<String>) -> Option<Vec<u8>> {
    text.as_ref().map(|text| text.chars().map(|letter| letter as u8).collect())
}

fn text_of(bytes: Option<&[u8]>) -> Option<String> {
    bytes.map(|bytes| bytes.iter().copied().map(char::from).collect())
}

pub fn message_of(message: &BorrowedMessage) -> Value {
    let headers: Vec<_> = message.headers().into_iter().flat_map(Headers::iter).map(|header| (header.key, text_of(header.value))).collect();
    json!({
        "partition": message.partition(),
        "offset": message.offset(),
        "key": text_of(message.key()),
        "value": text_of(message.payload()),
        "headers": headers,
        "timestamp_ms": message.timestamp().to_millis(),
    })
}

pub fn error_of(error: &KafkaError) -> Value {
    let code = match error {
        KafkaError::AdminOp(code) => *code, // rdkafka_error_code() does not tell this one
        other => other.rdkafka_error_code().unwrap_or(RDKafkaErrorCode::Fail),
    };
    json!({ "code": code as i32, "text": error.to_string() })
}

/// The crate does not tell its own version, so the lock file is asked.
pub fn crate_version() -> String {
    let (_, rest) = include_str!("../Cargo.lock").split_once("name = \"rdkafka\"\nversion = \"").expect("rdkafka is locked");
    format!("rust-rdkafka {}", &rest[..rest.find('"').expect("a quoted version")])
}

//! The crate rdkafka behind the calls of python/binding_adapter.py.

mod wire;

use std::collections::HashMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures_executor::block_on;
use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication, TopicResult};
use rdkafka::client::DefaultClientContext;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext, Rebalance};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::producer::{DeliveryFuture, FutureProducer, FutureRecord, Producer};
use rdkafka::{ClientConfig, ClientContext, Offset, TopicPartitionList};
use serde_json::{Value, json};

use wire::{Record, Request};

const WAIT: Duration = Duration::from_secs(60); // Kafka needs 9 to 12 s to replace a killed coordinator, and more on a busy machine
const POLL: Duration = Duration::from_millis(20);

#[derive(Default)]
struct Rebalances(AtomicU32);

impl ClientContext for Rebalances {}

impl ConsumerContext for Rebalances {
    fn post_rebalance(&self, _: &BaseConsumer<Self>, _: &Rebalance) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[derive(Default)]
struct Clients {
    producers: HashMap<u32, FutureProducer>,
    deliveries: HashMap<u32, Vec<DeliveryFuture>>,
    consumers: HashMap<u32, BaseConsumer<Rebalances>>,
}

fn config_of(settings: &HashMap<String, Value>) -> ClientConfig {
    let text_of = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    settings.iter().map(|(key, value)| (key.clone(), text_of(value))).collect()
}

fn cluster() -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", std::env::var("BOOTSTRAP").expect("BOOTSTRAP"));
    config
}

fn admin() -> KafkaResult<AdminClient<DefaultClientContext>> {
    cluster().create()
}

fn observer() -> KafkaResult<BaseConsumer> {
    cluster().create()
}

fn outcome_of(mut results: Vec<TopicResult>) -> KafkaResult<String> {
    results.remove(0).map_err(|(_, code)| KafkaError::AdminOp(code))
}

fn places(topic: &str, offsets: &[(i32, i64)]) -> KafkaResult<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    for &(partition, offset) in offsets {
        list.add_partition_offset(topic, partition, Offset::from_raw(offset))?;
    }
    Ok(list)
}

fn first_offset(list: &TopicPartitionList) -> Option<i64> {
    list.elements()[0].offset().to_raw()
}

fn create_topic(request: &Request) -> KafkaResult<String> {
    let mut topic = NewTopic::new(&request.topic, request.partitions, TopicReplication::Fixed(request.replicas));
    for (key, value) in &request.configs {
        topic = topic.set(key, value);
    }
    outcome_of(block_on(admin()?.create_topics([&topic], &AdminOptions::new()))?)
}

fn send(producer: &FutureProducer, topic: &str, record: &Record) -> KafkaResult<DeliveryFuture> {
    let (key, value) = (wire::bytes_of(&record.key), wire::bytes_of(&record.value));
    let queued = producer.send_result(FutureRecord {
        topic,
        partition: record.partition,
        key: key.as_ref(),
        payload: value.as_ref(),
        timestamp: record.timestamp_ms,
        headers: Some(record.owned_headers()),
    });
    queued.map_err(|(error, _)| error)
}

fn report_of(delivery: DeliveryFuture) -> Option<Value> {
    block_on(delivery).expect("the producer is open").err().map(|(error, _)| wire::error_of(&error))
}

fn poll(consumer: &BaseConsumer<Rebalances>, most: usize) -> KafkaResult<Vec<Value>> {
    use RDKafkaErrorCode::{AllBrokersDown, BrokerTransportFailure};
    let mut messages = Vec::new();
    while messages.len() < most {
        match consumer.poll(POLL) {
            Some(Err(KafkaError::MessageConsumption(BrokerTransportFailure | AllBrokersDown))) => {} // the client heals that itself
            Some(message) => messages.push(wire::message_of(&message?)),
            None => break,
        }
    }
    Ok(messages)
}

impl Clients {
    fn open_consumer(&mut self, request: &Request) -> KafkaResult<&BaseConsumer<Rebalances>> {
        let consumer = config_of(&request.settings).create_with_context(Rebalances::default())?;
        Ok(self.consumers.entry(request.client).or_insert(consumer))
    }

    fn answer(&mut self, request: &Request) -> KafkaResult<Value> {
        let &Request { client, partition, ref topic, .. } = request;
        let producer = || &self.producers[&client];
        let consumer = || &self.consumers[&client];
        Ok(match request.call.as_str() {
            "version" => json!([wire::crate_version(), rdkafka::util::get_rdkafka_version().1]),

            "create_topic" => json!(create_topic(request)?),
            "delete_topic" => json!(outcome_of(block_on(admin()?.delete_topics(&[topic], &AdminOptions::new()))?)?),
            "partitions_of" => json!(observer()?.fetch_metadata(Some(topic), WAIT)?.topics()[0].partitions().len()),
            "first_and_last" => json!(observer()?.fetch_watermarks(topic, partition, WAIT)?),
            "offset_for_time" => json!(first_offset(&observer()?.offsets_for_times(places(topic, &[(partition, request.time_ms)])?, WAIT)?)),

            "open_producer" => {
                self.producers.insert(client, config_of(&request.settings).create()?);
                Value::Null
            }
            "send" => {
                for record in &request.records {
                    self.deliveries.entry(client).or_default().push(send(producer(), topic, record)?);
                }
                Value::Null
            }
            "flush" => self.deliveries.remove(&client).into_iter().flatten().map(report_of).collect(),
            "init_transactions" => json!(producer().init_transactions(WAIT)?),
            "begin_transaction" => json!(producer().begin_transaction()?),
            "commit_transaction" => json!(producer().commit_transaction(WAIT)?),
            "abort_transaction" => json!(producer().abort_transaction(WAIT)?),
            "send_offsets" => {
                let group = self.consumers[&request.consumer].group_metadata().expect("the consumer has a group");
                json!(producer().send_offsets_to_transaction(&places(topic, &request.offsets)?, &group, WAIT)?)
            }

            "open_reader" => json!(self.open_consumer(request)?.assign(&places(topic, &request.offsets)?)?),
            "open_member" => json!(self.open_consumer(request)?.subscribe(&[topic])?),
            "poll" => json!(poll(consumer(), request.most)?),
            "seek" => json!(consumer().seek(topic, partition, Offset::Offset(request.offset), WAIT)?),
            "owned" => json!(consumer().assignment()?.count()),
            "rebalances" => json!(consumer().context().0.load(Ordering::Relaxed)),
            "committed" => json!(first_offset(&consumer().committed_offsets(places(topic, &[(partition, 0)])?, Duration::from_secs(5))?)),
            "close" => {
                self.consumers.remove(&client);
                json!([])
            }
            unknown => panic!("there is no call {unknown}"),
        })
    }
}

fn main() {
    let mut clients = Clients::default();
    for line in std::io::stdin().lines() {
        let request = serde_json::from_str(&line.expect("a line")).expect("a request");
        match clients.answer(&request) {
            Ok(result) => println!("{}", json!({ "result": result })),
            Err(error) => println!("{}", json!({ "error": wire::error_of(&error) })),
        }
    }
    std::process::exit(0); // dropping the clients would wait for nodes that may be gone
}

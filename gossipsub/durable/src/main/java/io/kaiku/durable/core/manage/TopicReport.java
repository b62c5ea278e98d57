package io.kaiku.durable.core.manage;

/** The status of a topic and its subscriptions, as the place that stores it reports it. */
public sealed interface TopicReport permits Inspection.Reports, KafkaReport {}

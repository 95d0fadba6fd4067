/// How serializers name the subject of a record's schema. The raw values are Confluent's classes.
package enum SubjectNameStrategy: String, CaseIterable, Sendable, TopicConfigChoice {
    case topicName = "io.confluent.kafka.serializers.subject.TopicNameStrategy"
    case recordName = "io.confluent.kafka.serializers.subject.RecordNameStrategy"
    case topicRecordName = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
}

import Core

/// The Avro schemas of manifests and manifest lists. Readers find the fields by their ids.
///
/// Source: Iceberg table spec, "Manifests", "Manifest Lists" and appendix A, for format version 2.
enum ManifestSchemas {
    static let list = """
        {"type":"record","name":"manifest_file","fields":[
        {"field-id":500,"name":"manifest_path","type":"string"},
        {"field-id":501,"name":"manifest_length","type":"long"},
        {"field-id":502,"name":"partition_spec_id","type":"int"},
        {"field-id":517,"name":"content","type":"int"},
        {"field-id":515,"name":"sequence_number","type":"long"},
        {"field-id":516,"name":"min_sequence_number","type":"long"},
        {"field-id":503,"name":"added_snapshot_id","type":"long"},
        {"field-id":504,"name":"added_files_count","type":"int"},
        {"field-id":505,"name":"existing_files_count","type":"int"},
        {"field-id":506,"name":"deleted_files_count","type":"int"},
        {"field-id":512,"name":"added_rows_count","type":"long"},
        {"field-id":513,"name":"existing_rows_count","type":"long"},
        {"field-id":514,"name":"deleted_rows_count","type":"long"},
        {"field-id":507,"name":"partitions","default":null,"type":["null",
        {"type":"array","element-id":508,"items":{"type":"record","name":"r508","fields":[
        {"field-id":509,"name":"contains_null","type":"boolean"},
        {"field-id":510,"name":"lower_bound","default":null,"type":["null","bytes"]},
        {"field-id":511,"name":"upper_bound","default":null,"type":["null","bytes"]}]}}]}]}
        """

    static func entry(spec: PartitionSpec, types: [ColumnType]) -> String {
        let partition = zip(spec.fields, types).map { field, type in
            Self.optional(field.id, field.name, Self.avroType(type, id: field.id))
        }
        return """
            {"type":"record","name":"manifest_entry","fields":[
            {"field-id":0,"name":"status","type":"int"},
            {"field-id":1,"name":"snapshot_id","default":null,"type":["null","long"]},
            {"field-id":3,"name":"sequence_number","default":null,"type":["null","long"]},
            {"field-id":4,"name":"file_sequence_number","default":null,"type":["null","long"]},
            {"field-id":2,"name":"data_file","type":{"type":"record","name":"r2","fields":[
            {"field-id":134,"name":"content","type":"int"},
            {"field-id":100,"name":"file_path","type":"string"},
            {"field-id":101,"name":"file_format","type":"string"},
            {"field-id":102,"name":"partition","type":{"type":"record","name":"r102","fields":[
            \(partition.joined(separator: ","))]}},
            {"field-id":103,"name":"record_count","type":"long"},
            {"field-id":104,"name":"file_size_in_bytes","type":"long"},
            \(Self.map(108, "column_sizes", keyID: 117, "long")),
            \(Self.map(109, "value_counts", keyID: 119, "long")),
            \(Self.map(110, "null_value_counts", keyID: 121, "long")),
            \(Self.map(137, "nan_value_counts", keyID: 138, "long")),
            \(Self.map(125, "lower_bounds", keyID: 126, "bytes")),
            \(Self.map(128, "upper_bounds", keyID: 129, "bytes")),
            {"field-id":132,"name":"split_offsets","default":null,"type":["null",
            {"type":"array","element-id":133,"items":"long"}]},
            {"field-id":143,"name":"referenced_data_file","default":null,"type":["null","string"]}]}}]}
            """
    }

    /// The fewest bytes that hold every decimal of a precision, with its sign.
    static func decimalSize(precision: Int) -> Int { (128 - UInt128.ten(toThe: precision).leadingZeroBitCount) / 8 + 1 }

    private static func optional(_ id: Int32, _ name: String, _ type: String) -> String {
        #"{"field-id":\#(id),"name":\#(JSONValue.string(name).text),"default":null,"type":["null",\#(type)]}"#
    }

    /// Avro's own maps have only strings as keys.
    private static func map(_ id: Int32, _ name: String, keyID: Int, _ valueType: String) -> String {
        let type = """
            {"type":"array","logicalType":"map","items":{"type":"record","name":"k\(keyID)_v\(keyID + 1)","fields":[
            {"field-id":\(keyID),"name":"key","type":"int"},
            {"field-id":\(keyID + 1),"name":"value","type":"\(valueType)"}]}}
            """
        return Self.optional(id, name, type)
    }

    private static func avroType(_ type: ColumnType, id: Int32) -> String {
        switch type {
        case .binary: #""bytes""#
        case .date: #"{"type":"int","logicalType":"date"}"#
        case .time: #"{"type":"long","logicalType":"time-micros"}"#
        case .timestamp: #"{"type":"long","logicalType":"timestamp-micros","adjust-to-utc":false}"#
        case .timestamptz: #"{"type":"long","logicalType":"timestamp-micros","adjust-to-utc":true}"#
        case .fixed(let size): #"{"type":"fixed","name":"f\#(id)","size":\#(size)}"#
        case .decimal(let precision, let scale):
            #"{"type":"fixed","name":"f\#(id)","size":\#(Self.decimalSize(precision: precision)),"#
                + #""logicalType":"decimal","precision":\#(precision),"scale":\#(scale)}"#
        default: TableSchema.json(of: type).text
        }
    }
}

using Millrace.Connect.Config;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Parquet;

namespace Millrace.Connect.Objects.Layout;

/// <summary>The properties that decide what an object contains.</summary>
internal sealed class ObjectFormat(ConnectorConfig config, bool isGzip)
{
    public string Class { get; } = config[ObjectProperties.FormatClass];

    /// <summary>Whether all records of an object must fit the same columns.</summary>
    public bool HasColumns => Class is "AvroFormat" or "ParquetFormat";

    public Cells Cells { get; } = new(config.AllowedLosses, isOfTable: false);

    public bool IsGzip => isGzip && !HasColumns;

    public bool IsReadable { get; } = config[ObjectProperties.JsonDecimalFormat] == "NUMERIC";

    public bool HasKeys { get; } = config[ObjectProperties.StoreKafkaKeys];

    public bool HasHeaders { get; } = config[ObjectProperties.StoreKafkaHeaders];

    public bool Deflates => config[ObjectProperties.AvroCodec] == "deflate";

    public CompressionMethod Codec =>
        Enum.Parse<CompressionMethod>(config[ObjectProperties.ParquetCodec], ignoreCase: true);

    public string Suffix => Class switch
    {
        "AvroFormat" => ".avro",
        "ParquetFormat" => config[ObjectProperties.ParquetCodec] switch
        {
            "none" => ".parquet",
            "gzip" => ".gz.parquet",
            "brotli" => ".br.parquet",
            var codec => $".{codec}.parquet",
        },
        _ => (Class == "JsonFormat" ? ".json" : ".bin") + (IsGzip ? ".gz" : ""),
    };
}

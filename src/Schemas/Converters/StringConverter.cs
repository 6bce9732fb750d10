using System.Text;
using System.Text.Unicode;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>Kafka Connect's StringConverter: text as it is, anything else as Java prints it.</summary>
internal sealed class StringConverter : IRecordConverter
{
    private static readonly JavaDateFormat JavaDate = new("EEE MMM dd HH:mm:ss zzz y");
    private static readonly Schema Optional = Schema.String.AsOptional();

    public byte[]? Write(Schema? schema, Value value) => value.IsNull ? null : Encoding.UTF8.GetBytes(
        LogicalTypes.IsDecimal(schema) ? LogicalTypes.DecimalText(schema!, value)
        : schema is not null && LogicalTypes.Milliseconds(schema, value) is { } ms ? JavaDate.Format(ms)
        : Printed(value));

    public (Schema? Schema, Value Value) Read(string topic, byte[]? bytes) => (Optional, bytes is null ? default
        : Utf8.IsValid(bytes) ? Value.OfUtf8(bytes)
        : throw new FormatException("the bytes are not UTF-8; ByteArrayConverter takes any bytes"));

    private static string Printed(Value value) => value.Struct is not { } row ? value.Text ?? ""
        : $"Struct{{{string.Join(',', row.Values.Select((v, i) => (Name: row.Schema.Fields![i].Name, Value: v))
            .Where(f => !f.Value.IsNull).Select(f => $"{f.Name}={Printed(f.Value)}"))}}}";
}

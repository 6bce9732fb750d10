using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Catalog;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>Builds the schema of each capture instance once, and fills rows. Thread-safe.</summary>
internal sealed class InstanceSchemas(SourceContext context)
{
    private readonly ColumnTypes _types = new(ValueModes.Of(context.Config));
    private readonly ConditionalWeakTable<CaptureInstance, TableSchema> _schemas = [];

    public TableSchema Of(CaptureInstance instance) => _schemas.GetValue(instance, _ => context.Tables.Build(
        instance.Table, [.. instance.Columns.Select(_types.Of)], SqlServerSourceBlock.SourceSchema));

    public static void Append(Row row, string? text)
    {
        if (text is null)
        {
            row.Add(ValueKind.Null);
            return;
        }

        var size = Encoding.UTF8.GetMaxByteCount(text.Length);
        var bytes = size <= 1024 ? stackalloc byte[size] : new byte[Encoding.UTF8.GetByteCount(text)];
        row.Append(bytes[..Encoding.UTF8.GetBytes(text, bytes)]);
    }
}

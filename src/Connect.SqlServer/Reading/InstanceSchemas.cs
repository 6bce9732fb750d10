using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>Builds the schema of each capture instance once, and fills rows. Thread-safe.</summary>
internal sealed class InstanceSchemas(SourceContext context)
{
    private readonly ColumnTypes _types = new(ValueModes.Of(context.Config))
    {
        HoldsAllYears = context.Config[SqlServerProperties.Datetime2HandlingMode] == "isostring",
    };

    private readonly ConditionalWeakTable<CaptureInstance, TableSchema> _schemas = [];

    public TableSchema Of(CaptureInstance instance) => _schemas.GetValue(instance, Build);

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

    /// <summary>A key keeps all digits, or two rows could get one key.</summary>
    private TableSchema Build(CaptureInstance instance)
    {
        var cuts = context.Config[SqlServerProperties.TimeDigits] == 6;
        var key = context.Tables.KeyOf(instance.Table, instance.Table.Columns);
        var columns = instance.Columns.Select(
            column => cuts && !key.Contains(column.Name) ? _types.WithSixDigits(column) : _types.Of(column));
        return context.Tables.Build(instance.Table, [.. columns], SqlServerSourceBlock.SourceSchema);
    }
}

using System.Text;
using Millrace.Client.Consuming;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>
/// Identifies a table's records in a topic that other tables or connectors may share, through topic naming or
/// transforms.
/// </summary>
/// <param name="Server">The connector's topic.prefix.</param>
/// <param name="Table">The table.</param>
/// <param name="Topic">The topic of the table's records.</param>
/// <param name="IsShared">Whether another table of the same database may write to that topic.</param>
internal sealed record RecordOrigin(string Server, TableNames Table, string Topic, bool IsShared)
{
    /// <summary>Whether a non-tombstone record holds a row of the table; null if that cannot be determined.</summary>
    public bool? IsRow(ReadRecord record)
    {
        var change = ChangeEvent.Parse(record.Value);
        if (change.Source("connector") is not null)
            return change.Operation
                is not (ChangeOperation.Delete or ChangeOperation.Truncate or ChangeOperation.Control)
                && change.Source("name") == Server && change.Table == (Table.Schema, Table.Table);
        var server = record.Header("__debezium.context.connectorLogicalName") is { } name
            ? Encoding.UTF8.GetString(ChangeEvent.PayloadOf(name)).Trim('"')
            : Topic == Table.Topic ? Server : null;
        return server is null || (server == Server && IsShared) ? null : server == Server;
    }
}

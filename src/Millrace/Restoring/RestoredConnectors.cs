using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Admin.Connectors;
using Millrace.Backups;
using Millrace.Connect.Runtime;

namespace Millrace.Restoring;

/// <summary>
/// The stored connectors after a restore. A source with emptied topics is stopped, because it would continue after its
/// position, and its topics would pass for whole tables. Pure.
/// </summary>
internal sealed class RestoredConnectors
{
    public RestoredConnectors(Backup backup)
    {
        Rows = [.. backup.RowsOf(IConnectors.Topic)];
        var stored = Rows.Where(row => KeyOf(row).StartsWith(ConnectorConfigs.Connector, StringComparison.Ordinal))
            .ToLookup(row => KeyOf(row)[ConnectorConfigs.Connector.Length..]);
        foreach (var connector in stored.Where(it => backup.Root.Point!.MasterKeyId is null && it.Any(HasSecrets)))
        {
            Notes.Add($"Connector {connector.Key} needs its secrets again, because the cluster had no master key. If "
                + "you still have connector-secrets.key, copy it into the data directory instead.");
        }

        var emptied = backup.EmptiedTopics();
        var sources = backup.RowsOf(PointTaker.SourceOffsetsTopic).SelectMany(SourceOf).Distinct().ToList();
        foreach (var connector in stored)
        {
            if (PropertyOf(connector.First(), "journal.topic") is not { Length: > 0 } journal)
                continue;

            // Without its journal, a capture does not continue after its position, so it need not be stopped.
            if (emptied.Contains(journal))
                sources.RemoveAll(source => source.Name == connector.Key);
            Notes.Add($"Source {connector.Key} lacks the end of its journal, so its pipelines compare their tables and "
                + "copy what differs. If it reports a gap, run "
                + $"'millrace pipeline resync {PropertyOf(connector.First(), "topic.prefix")}'.");
        }

        foreach (var (name, prefix) in sources)
        {
            if (emptied.Find(topic => topic.StartsWith($"{prefix}.", StringComparison.Ordinal)) is not { } lost)
            {
                Notes.Add($"Source {name} continues from the restore point. It reports a gap if its database no longer "
                    + "has the later changes; gap.policy=resync then reads the tables again.");
            }
            else if (stored[name].FirstOrDefault() is { } definition)
            {
                var (key, value) = ConnectorConfigs.RecordOf(name, TargetState.Stopped);
                Rows.Add(definition with { Key = Encoding.UTF8.GetBytes(key), Value = value });
                Notes.Add($"Source {name} is stopped, because topics such as {lost} are empty. Run 'millrace connector "
                    + $"resume {name}', and refill them with 'millrace cdc snapshot'.");
            }
            else
            {
                Notes.Add($"Source {name} has empty topics, such as {lost}. If you start it from a file, refill them "
                    + "with 'millrace cdc snapshot'.");
            }
        }
    }

    public List<TableRow> Rows { get; }

    /// <summary>What the operator has to know or do, as sentences.</summary>
    public List<string> Notes { get; } = [];

    private static string KeyOf(TableRow row) => Encoding.UTF8.GetString(row.Key);

    private static string? PropertyOf(TableRow connector, string name) =>
        Parse(connector.Value) is JsonObject record && record["properties"] is JsonObject properties
            ? properties[name]?.ToString()
            : null;

    private static bool HasSecrets(TableRow connector) =>
        Parse(connector.Value) is JsonObject record && record["encrypted"] is not null;

    /// <summary>The key of a CDC position has the connector's name and its topic.prefix.</summary>
    private static IEnumerable<(string Name, string Prefix)> SourceOf(TableRow position) =>
        Parse(position.Key) is JsonArray and [{ } name, JsonObject partition]
        && (partition["server"] ?? partition["server_id"]) is { } prefix
            ? [($"{name}", $"{prefix}")]
            : [];

    private static JsonNode? Parse(byte[] json)
    {
        try
        {
            return JsonNode.Parse(json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

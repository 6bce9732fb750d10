using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Catalog;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>
/// The last commit in the topics, for each database. Debezium's fields hold that of the first one in database.names.
/// </summary>
internal sealed record SqlServerPosition(Lsn Commit) : LogPosition
{
    private const string OthersMember = "other_databases";
    private const string MarkPrefix = "mark_";

    /// <summary>The last published change, if Debezium has stopped within the transaction.</summary>
    public (Lsn Change, long Serial)? Partial { get; init; }

    public ImmutableSortedDictionary<string, Lsn> Others { get; init; } = ImmutableSortedDictionary<string, Lsn>.Empty;

    /// <summary>By database: the end of its change tables when they were last read.</summary>
    public ImmutableSortedDictionary<string, HistoryMark> Marks { get; init; } =
        ImmutableSortedDictionary<string, HistoryMark>.Empty;

    /// <exception cref="FormatException">The offset lacks a valid commit_lsn.</exception>
    public static SqlServerPosition Parse(JsonObject offset) => new(Lsn.Parse(offset["commit_lsn"]?.ToString()
        ?? throw new FormatException("it needs \"commit_lsn\", such as \"00000027:00000758:0005\"")))
    {
        Partial = offset["change_lsn"]?.ToString() is null or "NULL" ? null
            : (Lsn.Parse(offset["change_lsn"]!.ToString()), (long?)offset["event_serial_no"] ?? 0),
        Others = (offset[OthersMember]?.AsObject() ?? [])
            .ToImmutableSortedDictionary(other => other.Key, other => Lsn.Parse(other.Value?.ToString())),
        Marks = offset.Where(member => member.Key.StartsWith(MarkPrefix, StringComparison.Ordinal))
            .ToImmutableSortedDictionary(it => it.Key[MarkPrefix.Length..], it => HistoryMark.Parse($"{it.Value}")),
    };

    /// <summary>A database's last commit; null if it is new to the connector.</summary>
    /// <param name="other">The database; null for the first one.</param>
    public Lsn? Of(string? other) => other is null ? Commit : Others.TryGetValue(other, out var lsn) ? lsn : null;

    /// <inheritdoc cref="Of"/>
    public SqlServerPosition With(string? other, Lsn commit) =>
        other is null ? this with { Commit = commit, Partial = null }
        : this with { Others = Others.SetItem(other, commit) };

    public SqlServerPosition Marked(string database, LogRange log) =>
        this with { Marks = Marks.SetItem(database, log.Mark) };

    public override JsonObject ToJson()
    {
        var json = new JsonObject
        {
            ["commit_lsn"] = Commit.ToString(),
            ["change_lsn"] = Partial?.Change.ToString() ?? "NULL",
            ["event_serial_no"] = Partial?.Serial ?? 0,
        };
        if (!Others.IsEmpty)
            json[OthersMember] = new JsonObject(
                Others.Select(other => KeyValuePair.Create(other.Key, (JsonNode?)other.Value.ToString())));
        foreach (var (database, mark) in Marks)
            json[MarkPrefix + database] = mark.ToString();
        return json;
    }

    public override bool Covers(LogPosition other) => other is SqlServerPosition that
        && (Commit > that.Commit || (Commit == that.Commit && (Partial is null || Partial == that.Partial)))
        && that.Others.All(database => Of(database.Key) >= database.Value);

    public override string Describe() =>
        string.Join(", ", Others.Select(other => $"{other.Key} {other.Value}").Prepend(Commit.ToString()));
}

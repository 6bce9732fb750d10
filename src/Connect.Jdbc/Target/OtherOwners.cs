using System.Text.Json;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Pipelines;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>The item of a <see cref="PipelineStore"/> that names the tables which its pipeline writes.</summary>
/// <param name="Source">The URL of the pipeline's source, without its login.</param>
internal sealed record TableClaim(string Source, IReadOnlyList<string> Tables)
{
    public const string Item = "owns";

    /// <summary>Null for a pipeline that has its tables to itself.</summary>
    public Tenancy? Tenancy { get; init; }

    public static TableClaim? Parse(string json) =>
        json.Length == 0 ? null : JsonSerializer.Deserialize(json, TargetJson.Default.TableClaim);

    public string ToJson() => JsonSerializer.Serialize(this, TargetJson.Default.TableClaim);
}

/// <summary>
/// Reads from a target which of its tables other pipelines write, of any server. A pipeline does not count for a table
/// if this one copies all of its rows too, as after a lost data directory. Owned by one session.
/// </summary>
internal sealed class OtherOwners(Database database, ConnectorConfig sink, SourceTest isOfOwnSource)
{
    private readonly Tables _names = new(database, _ => { });
    private readonly TargetCatalog _catalog = new(database);
    private readonly Dictionary<string, List<Owner>> _owners = [];

    /// <summary>The results of the <see cref="SourceTest"/>, which may have to ask the source.</summary>
    private readonly Dictionary<Owner, bool> _hasOwnSource = [];
    private string? _defaultSchema;

    public string OwnSource => sink.Given.GetValueOrDefault(PipelineSettings.FromProperty, "");

    /// <summary>Reads the owners as they are now. Call it before the other methods.</summary>
    public async Task ReadAsync(CancellationToken cancellation)
    {
        _defaultSchema ??= await new TargetDefinitions(database).DefaultSchemaAsync(cancellation);
        _owners.Clear();
        var own = new PipelineStore(database);
        if (await own.ExistsAsync(cancellation))
            await ReadAsync(own.Table, isOwn: true, cancellation);
        foreach (var store in await database.OtherStoresAsync(own.Table, cancellation))
            await ReadAsync(store, isOwn: false, cancellation);
    }

    /// <summary>A table's name in a <see cref="TableClaim"/>.</summary>
    public string KeyOf(TableName name) => _catalog.KeyOf(name with { Schema = name.Schema ?? _defaultSchema });

    public string KeyOf(JournalTable table) => KeyOf(_names.NameOf(table));

    public bool Have(JournalTable table) => Have(RuleOf(table));

    /// <param name="rule">A table under a rule that this pipeline has or has had.</param>
    public bool Have(TableRule rule) => OwnerOf(rule) is not null;

    /// <summary>Says why this pipeline must not write a table; null if no other pipeline owns it.</summary>
    /// <param name="exists">Whether this pipeline exists, so that the remedy is to alter it.</param>
    public Finding? ConflictOf(JournalTable table, bool exists)
    {
        if (OwnerOf(RuleOf(table)) is not { } owner)
            return null;
        var removal = $"DELETE FROM {owner.Store} WHERE pipeline = {database.Dialect.Literal(owner.Pipeline)};";
        return new TableOwner($"{_names.NameOf(table)}", owner.Pipeline, owner.Source, $"run in this target: {removal}")
            .RefusalOf(table, sink.Name, exists);
    }

    private TableRule RuleOf(JournalTable table) =>
        database.Settings.Rules.GetValueOrDefault(table.FullName) ?? new TableRule(table);

    private Owner? OwnerOf(TableRule rule) =>
        _owners.GetValueOrDefault(KeyOf(_names.NameUnder(rule)))?.Find(owner => !owner.WritesOnlyRowsOf(rule));

    private async Task ReadAsync(TableName table, bool isOwn, CancellationToken cancellation)
    {
        var store = database.Dialect.Quote(table);
        var others = isOwn ? $"pipeline <> {database.Dialect.Literal(sink.Name)}" : "1 = 1";
        var rows = await database.QueryAsync($"SELECT pipeline, item, content FROM {store} WHERE {others} AND item IN "
            + $"('{TableClaim.Item}', '{WatchedTables.Item}', '{PipelineStore.Position}') ORDER BY part", cancellation);
        foreach (var pipeline in rows.GroupBy(row => row[0] ?? ""))
        {
            var items = pipeline.ToLookup(row => row[1], row => row[2]);
            var claim = TableClaim.Parse(string.Concat(items[TableClaim.Item]));
            var owner = new Owner(pipeline.Key, claim?.Source, store);
            if (owner.Pipeline == sink.Name && (owner.Source ?? OwnSource) == OwnSource)
                continue; // It has had another search path.
            if (claim?.Tenancy?.SourceName is { } theirs && database.Settings.Tenancy.SourceName is { } ours
                && theirs != ours)
                continue; // Each writes only the rows under its own name.
            var keys = claim?.Tables
                ?? await FilledByAsync(owner, string.Concat(items[WatchedTables.Item]), cancellation);
            if ((owner.Source ?? OwnSource) == OwnSource && claim?.Tenancy is null && !database.Settings.SharesTables
                && StoredPosition.Parse(string.Concat(items[PipelineStore.Position])).Position is { } position)
                owner = await WithStateAsync(owner, position, cancellation);
            foreach (var key in keys)
                _owners[key] = [.. _owners.GetValueOrDefault(key, []), owner];
        }
    }

    private async Task<Owner> WithStateAsync(Owner owner, JournalPosition position, CancellationToken cancellation)
    {
        var parts = await database.QueryAsync($"SELECT content FROM {owner.Store} WHERE item = '{TargetWriter.State}' "
            + $"AND pipeline = {database.Dialect.Literal(owner.Pipeline)} ORDER BY part", cancellation);
        if (string.Concat(parts.Select(row => row[0])) is not { Length: > 0 } state)
            return owner;
        if (!_hasOwnSource.TryGetValue(owner, out var isSame))
            _hasOwnSource[owner] = isSame = await isOfOwnSource(new Checkpoint(position, state), cancellation);
        return isSame ? owner with { State = TargetState.Parse(state) } : owner;
    }

    /// <summary>Release 0.5.0 stores no claim, but the definitions and the ids of the tables that it has filled.
    /// </summary>
    private async Task<List<string>> FilledByAsync(Owner owner, string watched, CancellationToken cancellation)
    {
        var defined = await database.QueryAsync($"SELECT item FROM {owner.Store} WHERE part = 0 "
            + $"AND pipeline = {database.Dialect.Literal(owner.Pipeline)} AND item LIKE '{StoredTexts.Definitions}%' "
            + $"AND content LIKE '{FollowedTables.Format}%'", cancellation);
        var ids = watched.Length == 0 ? null
            : JsonSerializer.Deserialize(watched, TargetJson.Default.DictionaryStringString);
        var present = await _catalog.IdsAsync([], cancellation);
        var names = present.Where(it => ids?.GetValueOrDefault(it.Key) == it.Value).Select(it => it.Key)
            .Concat(defined.Select(row => row[0]![StoredTexts.Definitions.Length..]));
        return [.. names.Select(name => KeyOf(TableName.Of(name.Split('.', 2)))).Where(present.ContainsKey)];
    }

    /// <param name="Store">The quoted name of the table that has its claim.</param>
    private sealed record Owner(string Pipeline, string? Source, string Store)
    {
        /// <summary>Null unless it copies this pipeline's source.</summary>
        public TargetState? State { get; init; }

        /// <summary>Whether it copies the rule's table to the same name, and no row that the rule leaves out.</summary>
        public bool WritesOnlyRowsOf(TableRule rule)
        {
            if (State?.Tables.GetValueOrDefault(rule.Table.FullName) is not { Phase: not TablePhase.Deselected })
                return false;
            var theirs = State.Rules.GetValueOrDefault(rule.Table.FullName);
            return theirs?.Name == rule.Name && (rule.Where is null || theirs?.Where == rule.Where);
        }
    }
}

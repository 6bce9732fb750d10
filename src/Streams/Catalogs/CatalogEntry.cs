using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Schemas.Tables;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>An object as the catalog's topic stores it, in JSON under its name.</summary>
/// <param name="Sql">The statement that created it.</param>
/// <param name="Id">New for each definition. It names a view's changelog, transactional id and snapshot.</param>
public sealed record CatalogEntry(
    string Name, [property: JsonConverter(typeof(JsonStringEnumConverter<ObjectKind>))] ObjectKind Kind, string Sql,
    string Id)
{
    /// <summary>The rules since release 0.3.0, which check keys and refuse conversions that round.</summary>
    public const int ExactRules = 1;

    /// <summary>The rules that also order joins to avoid cross products.</summary>
    public const int JoinOrderRules = 2;

    /// <summary>The rules that also let overlapping windows share slices.</summary>
    public const int SliceRules = 3;

    /// <summary>The rules that also take a source's schemas, time zone and collations. New objects have them.</summary>
    public const int SourceRules = 4;

    /// <summary>
    /// The rules of a source with the option native_semantics, and of its tables. They have their database's meaning
    /// in every view.
    /// </summary>
    public const int NativeRules = 5;

    /// <summary>The rules under which the object was created, and which it keeps; 0 for those of 0.2.0.</summary>
    public int Rules { get; init; }

    /// <summary>The defaults of a source or a view; see <see cref="ObjectDefaults"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Compatibility { get; init; }

    /// <summary>The schema with which the name begins; null for public.</summary>
    public string? Schema { get; init; }

    /// <summary>The name in views' state and of the default topic, if it may differ; see <see cref="Renames"/>.
    /// </summary>
    public string? FirstName { get; init; }

    /// <inheritdoc cref="Statement.Bindings"/>
    public IReadOnlyDictionary<string, string>? Bindings { get; init; }

    /// <summary>The user as whom a view reads its inputs; null for the server.</summary>
    public string? Owner { get; init; }

    /// <summary>The columns that came from the schema registry, which later versions do not change.</summary>
    public IReadOnlyList<StoredColumn>? Columns { get; init; }

    /// <inheritdoc cref="Relation.Modes"/>
    public SourceModes? Modes { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>The engine that computes a view, if it is not this one.</summary>
    public string? Engine { get; init; }

    /// <summary>The result of <see cref="FlinkInputs.VersionOf"/> at the hand-over to that engine.</summary>
    public string? ScriptVersion { get; init; }

    /// <summary>The consumer group that shows the progress of that engine's job; null if it is not watched.</summary>
    public string? JobGroup { get; init; }

    /// <summary>Whether a query over topics computes or reads all its views; null lets their engines decide.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? ComputesViews { get; init; }

    /// <summary>The definition that is being replaced, until the swap.</summary>
    public CatalogEntry? Previous { get; init; }

    /// <summary>Set in a cluster before the swap, so that no node starts <see cref="Previous"/> again.</summary>
    public bool IsSwapping { get; init; }

    /// <summary>The last replacement that was taken back, for the statement that may still wait for it.</summary>
    public FailedReplacement? Failure { get; init; }

    /// <summary>Whether the topics that its query creates are encrypted, because an input is.</summary>
    public bool IsEncrypted { get; init; }

    /// <summary>The stream, table or view that a sink reads, or the source that has declared a table.</summary>
    public string? Input { get; init; }

    /// <summary>For a view or a continuous INSERT, the <see cref="Catalog.Generation"/> at its creation.</summary>
    public int Generation { get; init; }

    /// <summary>What ALTER TABLE has done to a stream's or table's columns, oldest first.</summary>
    public IReadOnlyList<Alteration>? Alterations { get; init; }

    /// <summary>The topic of a table that had lost records when a view over it was created without allow_partial.
    /// </summary>
    public string? IncompleteTopic { get; init; }

    public IReadOnlyList<ViewIndex>? Indexes { get; init; }

    /// <inheritdoc cref="QueryPlan.ChosenKey"/>
    public ViewKey? Key { get; init; }

    /// <summary>Whether every epoch in a view's topic has its deletions first, as since release 0.4.0.</summary>
    public bool DeletesFirst { get; init; }

    /// <summary>Set for a sink of a source's table or view.</summary>
    public SinkInput? SinkInput { get; init; }

    /// <summary>The key of a sink's target, if it is only a part of its view's key.</summary>
    public IReadOnlyList<string>? PartialKey { get; init; }

    /// <summary>For a source's table, the database's unique constraints when the table last followed it.</summary>
    public IReadOnlyList<UniqueKey>? UniqueKeys { get; init; }

    /// <summary>Set for a source that was created from a database's URL.</summary>
    public SourceCapture? Capture { get; init; }

    /// <summary>For a table that a source has declared, its name in the database.</summary>
    public string? CapturedTable { get; init; }

    /// <summary>Why such a table no longer follows the database's; null while it does.</summary>
    public string? Divergence { get; init; }

    /// <summary>The source whose store has the rows of a table or of a materialized view.</summary>
    public string? Source { get; init; }

    /// <summary>The source whose database has written the text of a view or a function.</summary>
    public string? ImportedFrom { get; init; }

    /// <summary>Whether an imported view is imported again when the database changes it, or what it uses.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool FollowsDefinition { get; init; }

    /// <summary>For a query over topics, the settings of a source with native semantics that its state has.</summary>
    public string? StateMeaning { get; init; }

    /// <summary>For a source's view that has been replaced, the id of its first definition.</summary>
    public string? FirstId { get; init; }

    /// <summary>For a source's view, the columns and the key that its consumers know.</summary>
    public ViewResult? Result { get; init; }

    /// <summary>Set only in the definition that is stored with a view's rows.</summary>
    public string? Fingerprint { get; init; }

    /// <summary>The store ids of the views that a replacement changes. It is taken back if one of them fails.</summary>
    public IReadOnlyList<string>? Awaited { get; init; }

    /// <summary>The columns that a view had before its replacements, oldest first.</summary>
    public IReadOnlyList<FormerColumns>? FormerColumns { get; init; }

    /// <summary>Whether a schema was created for a source's tables, and so goes with them.</summary>
    public bool IsImplicit { get; init; }

    /// <summary>Names that stand for the object while no other has them.</summary>
    public IReadOnlyList<string>? OtherNames { get; init; }

    /// <summary>What a source's table was in its database when it last followed that.</summary>
    public TableFacts? Table { get; init; }

    /// <summary>The keys and topics that a source's table has got since its declaration, oldest first.</summary>
    public IReadOnlyList<TableIdentity>? Identities { get; init; }

    /// <summary>The names of the findings that a user has accepted. A source has them in its definition.</summary>
    public IReadOnlyList<string>? Accepted { get; init; }

    /// <summary>The findings that are accepted by default, and that a user has taken back.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Unaccepted { get; init; }

    /// <summary>The wrong results of a source's pipeline, or those that a view had when it was paused.</summary>
    public IReadOnlyList<SqlFinding>? Findings { get; init; }

    /// <summary>For a source or its view, what VERIFY has shown; null if it has not run.</summary>
    public StoredVerdict? Verdict { get; init; }

    /// <summary>For a source, its last erasure. Each node deletes the local files that it has from before.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Erasure { get; init; }

    /// <summary>Identifies the rows in a source's store. Renaming, migrations and replacement keep it.</summary>
    internal string StoreId => FirstId ?? Id;

    /// <summary>This definition, and the one that it is replacing.</summary>
    internal CatalogEntry[] Definitions => Previous is null ? [this] : [this, Previous];

    /// <summary>The generation of its last change.</summary>
    internal int ChangedIn => Math.Max(
        Math.Max(Generation, Alterations?.Max(it => (int?)it.Generation) ?? 0),
        Identities?[^1].Generation ?? Capture?.Types?[^1].Generation ?? 0);

    internal bool HasQuery => IsContinuous || Kind is ObjectKind.View or ObjectKind.Function;

    /// <summary>The connector of a source or a sink.</summary>
    internal string Connector => Capture?.Connector ?? Name;

    /// <summary>Whether it has a query that keeps running.</summary>
    internal bool IsContinuous => Kind is ObjectKind.MaterializedView or ObjectKind.Query;

    internal bool OrdersJoins => Rules >= JoinOrderRules;

    internal string TransactionalId => $"millrace-sql-{Id}";

    internal string Changelog => $"millrace-sql-{Id}-changelog";

    /// <summary>The name without the schema.</summary>
    internal string LocalName => Schema is null ? Name : Name[(Schema.Length + 1)..];

    public static string NewId() => Guid.NewGuid().ToString("N")[^16..];

    internal BindContext WithRules(BindContext context) => context with
    {
        OrdersJoins = OrdersJoins,
        SharesSlices = Rules >= SliceRules,
        HasReleasedMeaning = Rules < SourceRules,
        StoredName = Name,
        ReadsStoredViews = context.ReadsStoredViews || Source is not null || ComputesViews == false,
        ComputesView = Source is null && ComputesViews == true ? _ => true : null,

        // A view that is not materialized has no state, and is computed by the rules of the query that reads it.
        HasReleasedFunctions = Rules < JoinOrderRules && Kind != ObjectKind.View,
    };

    /// <summary>Returns the statement with the names that the object and its inputs have now.</summary>
    internal Statement Parse() => Parser.Parse(Sql, name => Bindings?.GetValueOrDefault(name.Written)) switch
    {
        CreateFunction { IsQuoted: false } function => Named(function with { Generation = Generation }),
        CreateStatement create => Named(create),
        var other => other,
    };

    /// <summary>The present names of the relations in the statement, and the names of its WITH queries.</summary>
    internal List<string> NamedRelations()
    {
        var names = new List<string>();
        var statement = Parser.Parse(Sql, name =>
        {
            names.Add(Bindings?.GetValueOrDefault(name.Written) ?? $"{name}");
            return null;
        });
        return statement is CreateStatement ? [.. names.Skip(1)] : names;
    }

    /// <summary>A stream or table as a view of an earlier generation reads its topic.</summary>
    internal CatalogEntry AsOf(int generation) => generation >= ChangedIn ? this : this with
    {
        Alterations = Alterations?.Where(it => it.Generation <= generation).ToList(),
        Identities = Identities?.LastOrDefault(it => it.Generation <= generation) is { } seen ? [seen] : null,
        Divergence = Identities?[^1].Generation > generation
            ? $"the name or the key of table {CapturedTable} has changed since the view was defined" : Divergence,
    };

    internal CreateStatement Named(CreateStatement statement) =>
        statement with { Name = new Name(Name, statement.Name.At), DefaultTopic = FirstName };

    /// <summary>The statement, followed by what its names stand for if they do not say so.</summary>
    internal string Describe() => Sql + BindingsText()
        + (FirstName is null || FirstName == Name ? "" : $"\n/* {InComment(FirstName)} is now {InComment(Name)} */");

    /// <summary>The query of a view.</summary>
    internal string QueryText()
    {
        var lexer = new Lexer(Sql);
        var token = lexer.Next();
        for (var depth = 0; token.Kind != TokenKind.End; token = lexer.Next())
        {
            if (depth == 0 && token is { Kind: TokenKind.Word, Text: "as" })
                break;
            if (token is { Kind: TokenKind.Symbol, Text: "(" or ")" })
                depth += token.Text == "(" ? 1 : -1;
        }
        return Sql[token.EndOffset..].Trim() + BindingsText();
    }

    private static string InComment(string name) => SqlType.Quote(name).Replace("*", "* ").Replace("/", "/ ");

    private string BindingsText() => string.Concat((Bindings ?? new Dictionary<string, string>())
        .Where(it => it.Value != Name && it.Value != FirstName)
        .Select(it => $"\n/* {InComment(it.Key)} is {InComment(it.Value)} */"));
}

/// <param name="At">The beginning of the last comparison.</param>
/// <param name="EqualAt">The beginning of the last one that has found no difference.</param>
public sealed record StoredVerdict(DateTimeOffset At, DateTimeOffset? EqualAt)
{
    internal bool Differs => EqualAt != At;
}

public sealed record StoredColumn(string Name, string Type, bool IsKey);

/// <summary>Adds a column, drops or renames one, or changes the type of one that exists.</summary>
/// <param name="Generation">Queries of an earlier generation do not see it.</param>
/// <param name="Type">Null drops the column.</param>
/// <param name="IsFollowed">Whether it repeats a change in the source's database.</param>
public sealed record Alteration(int Generation, string Column, string? Type, bool IsFollowed = false)
{
    /// <summary>Set if the column is only renamed.</summary>
    public string? NewName { get; init; }
}

/// <param name="Until">Queries of an earlier generation see these columns.</param>
public sealed record FormerColumns(int Until, IReadOnlyList<string> Names);

/// <param name="Key">Empty if the table has none.</param>
public sealed record TableIdentity(int Generation, string Topic, IReadOnlyList<string> Key);

/// <param name="Id">Stays when the table is renamed; null if the product has only names.</param>
/// <param name="Alias">The name that FOR TABLES has given it.</param>
public sealed record TableFacts(string? Id, string? Alias, IReadOnlyList<ColumnFacts> Columns)
{
    /// <summary>Whether the source's store has had the table, which it has not before the first copy.</summary>
    public bool WasStored { get; init; }

    /// <summary>Its name in the database before it was last renamed.</summary>
    public string? FormerName { get; init; }

    /// <summary>Changes when the database is restored or replaced, which gives its ids other meanings.</summary>
    public int Era { get; init; }

    /// <summary>Equal only for the same table; null in a product whose tables have only names.</summary>
    internal TableOid? Identity => Id is null ? null : new(Era, Id);

    internal bool IsLike(TableFacts? other) => JsonSerializer.Serialize(this) == JsonSerializer.Serialize(other);
}

internal readonly record struct TableOid(int Era, string Id);

/// <param name="Connector">The connector, which pipelines and other sources may share.</param>
/// <param name="Declared">The database's tables that were declared once. One that a user drops stays away.</param>
public sealed record SourceCapture(string Connector, IReadOnlyList<string> Declared)
{
    /// <summary>The names that FOR TABLES has given, by the database's names.</summary>
    public IReadOnlyDictionary<string, string>? Aliases { get; init; }

    public DatabaseFacts? Facts { get; init; }

    /// <summary>Its pipeline's definition; null if an earlier release has created it.</summary>
    public string? Definition { get; init; }

    /// <summary>Whether its tables have no topics, even if the capture writes some for another reader.</summary>
    internal bool LacksTopics => Definition is { } json && JsonElement.Parse(json).TryGetProperty("topics", out _);

    /// <summary>The statements that have changed that definition, without their logins.</summary>
    public IReadOnlyList<string>? Statements { get; init; }

    /// <summary>The time of the last ALTER SOURCE, in milliseconds since the Unix epoch.</summary>
    public long AlteredAtMs { get; init; }

    /// <summary>Why its pipeline has stopped, with the fix; null if it has not.</summary>
    public string? Problem { get; init; }

    /// <summary>Each version of the enums that its columns have, oldest first.</summary>
    public IReadOnlyList<SourceType>? Types { get; init; }

    /// <summary>What the last comparison with the database has found for each imported definition.</summary>
    public IReadOnlyList<ImportState>? Imports { get; init; }

    /// <summary>Whether its tables have only their names in public, because of the setting compatibility.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasFlatNames { get; init; }
}

/// <param name="State">The SQLSTATE of its error.</param>
public sealed record FailedReplacement(string Id, string State, string Message);

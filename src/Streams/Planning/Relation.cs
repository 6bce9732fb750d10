using Millrace.Schemas.Converters;
using Millrace.Schemas.Lookup;
using Millrace.Schemas.Types;
using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>A column of a relation or of a plan node.</summary>
public sealed record Column(string Name, SqlType Type)
{
    public bool IsNotNull { get; init; }

    /// <summary>The expression of a computed column, over the relation's other columns.</summary>
    public Expr? Computed { get; init; }

    /// <summary>The catalog's generation in which ALTER TABLE added it; 0 for a column of the declaration.</summary>
    internal int AddedIn { get; init; }

    /// <summary>The watermark that a plan node's column follows.</summary>
    public TimeBound? Time { get; init; }

    /// <summary>Set for a column of a statement's result that only repeats one of a relation.</summary>
    internal ColumnOrigin? Origin { get; init; }
}

/// <param name="Position">Among the relation's columns, from 1.</param>
internal sealed record ColumnOrigin(string Relation, int Position);

/// <summary>
/// A lower bound on the future values of a column: the lowest watermark of some relations, minus a lag. Rows below it
/// are late.
/// </summary>
/// <param name="IsWindow">Whether the column identifies a window, so that a group by it is closed by the bound.</param>
public sealed record TimeBound(IReadOnlyList<string> Relations, long Lag, bool IsWindow = false)
{
    public TimeBound Delayed(long micros) => this with { Lag = Lag + micros };

    public TimeBound With(TimeBound other) =>
        new([.. Relations.Union(other.Relations)], Math.Max(Lag, other.Lag), IsWindow && other.IsWindow);
}

/// <summary>WATERMARK FOR column AS column - delay. All times are in microseconds.</summary>
public sealed record Watermark(int Column, long Delay);

/// <summary>How values are encoded in a topic.</summary>
public enum Encoding
{
    Json,
    Avro,
    Protobuf,
    JsonSchema,

    /// <summary>The whole value is one column of type text or bytea.</summary>
    Raw,
}

/// <summary>A stream, a table or a view, as the planner sees it.</summary>
public sealed record Relation(string Name, ObjectKind Kind, IReadOnlyList<Column> Columns)
{
    /// <summary>The field of a view's records that numbers equal rows, if the view has no key.</summary>
    public const string CopyField = "_copy";

    /// <summary>The last column of a relation with constant rows, which SELECT * omits.</summary>
    public const string TableOid = "tableoid";

    /// <summary>The field of a record that says which of its nulls are JSON's, if it has any.</summary>
    public const string JsonNullsField = DeclaredJson.JsonNullsMember;

    /// <summary>The columns that follow the declared ones in every row of a topic. SELECT * omits them.</summary>
    public static IReadOnlyList<Column> Metadata { get; } =
    [
        new("_partition", SqlType.Integer), new("_offset", SqlType.BigInt), new("_timestamp", SqlType.TimestampTz),
        new("_key", SqlType.Bytea), new("_headers", SqlType.MapOf(SqlType.Bytea)),
    ];

    /// <summary>Null for a view that is not materialized.</summary>
    public string? Topic { get; init; }

    /// <summary>Whether the topic is named like those that hold the catalog and the views' state.</summary>
    internal bool HasEngineTopic => Topic?.StartsWith("millrace-sql-", StringComparison.Ordinal) == true;

    public Encoding Encoding { get; init; }

    /// <summary>The schema registry of the topic's records.</summary>
    internal RegistrySource Registry { get; init; } = RegistrySource.None;

    /// <summary>Whether values are Debezium's envelopes.</summary>
    public bool IsDebezium { get; init; }

    /// <summary>Whether a view writes Kafka Connect's schema around each JSON key and value.</summary>
    public bool EmbedsSchemas { get; init; }

    /// <summary>The option decimal_handling, if it is given.</summary>
    public string? DecimalHandling { get; init; }

    /// <summary>The modes of the server's connector that wrote the topic when the relation was declared.</summary>
    public SourceModes? Modes { get; init; }

    /// <summary>Whether the records are change events, or rows that the server's connector has made of them.</summary>
    internal bool HasChangeEvents => IsDebezium || Modes is not null;

    /// <summary>Whether each insertion and each read of a snapshot appends a row.</summary>
    internal bool IsStreamOfChanges => IsDebezium && Key is null;

    /// <summary>Returns the server's connector that writes the topic now; null if there is none.</summary>
    internal Func<TopicSource?> Connector { get; init; } = () => null;

    /// <summary>Why a source's table no longer follows the database's; null while it does.</summary>
    public string? Divergence { get; init; }

    /// <summary>Whether the key is one column in the form of Kafka's serializers, such as four bytes for an integer.
    /// </summary>
    public bool HasKafkaKey { get; init; }

    /// <summary>Set for what one of ksqlDB's statements has made.</summary>
    public RecordLayout? Layout { get; init; }

    /// <summary>Whether decimals in strings are Base64, as with Debezium's decimal.handling.mode=precise.</summary>
    public bool HasBinaryDecimals =>
        IsDebezium && (DecimalHandling ?? (Modes ?? Connector()?.Modes)?.Decimals) is null or "precise";

    /// <summary>What may change about a value on its way from a typed record into its column.</summary>
    public Loss AllowedLosses { get; init; }

    /// <summary>Whether release 0.2.0 declared it, so that what worked then is not refused.</summary>
    public bool IsLenient { get; init; }

    /// <summary>The topic of Debezium's transaction metadata: null to derive it from the events, empty for none.
    /// </summary>
    public string? TransactionTopic { get; init; }

    /// <summary>The table's name in transaction metadata, if the topic's name does not end with it.</summary>
    public string? Collection { get; init; }

    /// <summary>The columns by which a record replaces an earlier one; null if records are only appended.</summary>
    public IReadOnlyList<int>? Key { get; init; }

    /// <summary>Whether the key is all columns and <see cref="CopyField"/>, since rows may repeat.</summary>
    public bool HasCopies { get; init; }

    public Watermark? Watermark { get; init; }

    /// <summary>The microseconds without records after which the watermark follows the clock; 0 for never.</summary>
    public long IdleTimeout { get; init; } = 10 * Times.Second;

    /// <summary>The option allow_partial, with which a view is replaced although its tables have lost records.
    /// </summary>
    public bool AllowsPartial { get; init; }

    /// <summary>The statement of a view.</summary>
    public CreateView? View { get; init; }

    /// <summary>For a view, the catalog's generation at its creation. Its query cannot name later columns.</summary>
    internal int Generation { get; init; }

    /// <summary>Returns the columns as a view of a generation knows them; null if they are the same.</summary>
    internal Func<int, SeenColumns?>? ColumnsIn { get; init; }

    /// <summary>For each column that its database has renamed since, the names that its field can have.</summary>
    internal IReadOnlyDictionary<string, List<string>>? FieldsOfRenamed { get; init; }

    /// <summary>The source whose store has its rows; null if only its topic has them.</summary>
    public string? Source { get; init; }

    /// <summary>Whether it is a source's view, or a view without a topic that reads only one source.</summary>
    internal bool IsViewOfSource { get; init; }

    /// <summary>Identifies its rows in that store.</summary>
    internal string StoreId { get; init; } = "";

    /// <summary>The database of the one source from which all its rows come; null if there is none.</summary>
    internal SourceDatabase? Database { get; init; }

    /// <summary>That of a view's query; null if it has the meaning of the query that reads it.</summary>
    internal Meaning? Meaning { get; init; }

    /// <summary>Whether a view that is not materialized takes the zone that its reader has set.</summary>
    internal bool UsesSessionZone { get; init; }

    /// <summary>Why a view can no longer be planned. It then has the columns that it was defined with, and no inputs.
    /// </summary>
    internal SqlException? Problem { get; init; }

    /// <summary>The relations that a view names, directly or through views that it expands.</summary>
    public IReadOnlyList<string> Uses { get; init; } = [];

    /// <summary>The plan of a materialized view or of a continuous INSERT.</summary>
    public QueryPlan? Plan { get; init; }

    /// <summary>Set for a continuous INSERT, which has no columns and no topic of its own.</summary>
    internal Insertion? Insertion { get; init; }

    /// <summary>The topic to which the plan's result goes.</summary>
    public string? OutputTopic => Plan is null ? null : Insertion?.Target.Topic ?? Topic;

    /// <summary>Whether another engine writes the view's topic.</summary>
    public bool IsExternal { get; init; }

    /// <summary>Whether it is a materialized view that reads topics and commits its own epochs.</summary>
    internal bool IsViewOverTopics => this is { Plan: not null, Source: null, IsExternal: false };

    /// <summary>The constant rows of a relation that has no topic, such as one of pg_catalog.</summary>
    public IReadOnlyList<Datum[]>? Rows { get; init; }

    /// <summary>The declared columns and then <see cref="Metadata"/>.</summary>
    public IReadOnlyList<Column> AllColumns => [.. Columns, .. Metadata];

    /// <summary>
    /// Names where the rows come from. Relations that share a name can show the same change, so a query must see them
    /// at the same point. The topics of one database server share the first part of their names.
    /// </summary>
    internal IReadOnlyList<string> Origins => field ??= Plan is not null && !IsExternal
        ? [.. Plan.Inputs.SelectMany(input => input.Origins).Append(Topic!).Distinct()]
        : [IsDebezium && TransactionTopic != "" ? Topic!.Split('.')[0] + ".*" : Topic!];

    /// <summary>Without a key, a table's change events do not say which row they replace.</summary>
    internal void RequireRowsInTopic(Position at = default)
    {
        if (Kind == ObjectKind.Table && HasCopies)
            throw SqlException.Unsupported($"reading \"{Name}\", which has no key, from its topic", at,
                "Create a materialized view of only that table, and read the view.");
        RequireWrittenTopic(at);
    }

    /// <summary>A topic that its source does not write would look like a table without rows.</summary>
    internal void RequireWrittenTopic(Position at = default)
    {
        if (Source is not null && Connector() is { HasOnlyRowEvents: true, OmitsTopics: false })
            throw SqlException.Unsupported(
                $"reading the topic of \"{Name}\", whose source has the option events or partitions,", at,
                "Create a materialized view of only that table, and read the view.");
        if (Connector() is not { OmitsTopics: true } capture)
            return;
        var source = Source is null ? "NAME" : SqlType.Quote(Source);
        throw new SqlException(SqlState.NotInPrerequisiteState,
            $"the statement needs the topic of \"{Name}\", but connector {capture.Name} writes no topics for it", at)
        {
            Hint = $"Read a materialized view of the source, or run ALTER SOURCE {source} SET (no_topics = false);",
        };
    }
}

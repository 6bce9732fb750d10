using Millrace.Schemas.Types;
using Millrace.Streams.Binding;
using Millrace.Streams.Expressions;
using Millrace.Streams.Formats;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>Turns CREATE statements into relations, and checks them.</summary>
internal static class Definitions
{
    /// <summary>The option that declares a view's key.</summary>
    public const string KeyOption = "key";

    private const int MaxTopicLength = 240;

    private static readonly string[] ViewOptions =
        ["topic", "format", "allow_partial", KeyOption, "clock_granularity", "recursion_limit", "accept", "pass_trace"];

    private static readonly Dictionary<string, Encoding> Encodings = new()
    {
        ["json"] = Encoding.Json,
        ["avro"] = Encoding.Avro,
        ["protobuf"] = Encoding.Protobuf,
        ["json-schema"] = Encoding.JsonSchema,
    };

    private static readonly Dictionary<string, Loss> Losses = new()
    {
        ["rounding"] = Loss.Rounding,
        ["truncation"] = Loss.Truncation,
        ["time_zone"] = Loss.TimeZone,
        ["guess"] = Loss.Guess,
    };

    public static Relation Of(CreateStatement statement, CatalogEntry entry, BindContext context) => statement switch
    {
        CreateView view => LayoutOptions.Apply(view, OfView(view, entry, entry.WithRules(context))),
        CreateRelation relation => LayoutOptions.Apply(
            relation, WithColumns(WithRules(OfOptions(relation), entry), relation, entry, entry.WithRules(context))),
        CreateFunction function => new Relation(entry.Name, entry.Kind, []) { Uses = Binder.Check(function, context) },
        _ => new Relation(entry.Name, entry.Kind, []),
    };

    public static Relation OfInsert(InsertStatement statement, CatalogEntry entry, BindContext context)
    {
        var insertion = InsertBinder.Bind(statement, entry.WithRules(context));
        return new Relation(entry.Name, ObjectKind.Query, [])
        {
            Insertion = insertion,
            Plan = insertion.Plan,
            Uses = [.. insertion.Plan.Uses.Union([insertion.Target.Name])],
        };
    }

    /// <summary>Returns the relation without its columns.</summary>
    public static Relation OfOptions(CreateRelation statement)
    {
        var options = new Options(LayoutOptions.Others(statement), "topic", "format", "key_format", "idle_timeout",
            "decimal_handling", "transaction_topic", "collection", "allowed_losses");
        var format =
            options.Choice("format", [.. Encodings.Keys.SelectMany(it => new[] { it, $"debezium-{it}" }), "raw"])
            ?? "json";
        var isDebezium = format.StartsWith("debezium-", StringComparison.Ordinal);
        foreach (var name in new[] { "decimal_handling", "transaction_topic", "collection" })
        {
            if (!isDebezium && options.Text(name) is not null)
                throw options.Invalid(name, "has an effect only with a debezium format");
        }
        var idle = options.Value("idle_timeout", SqlType.Interval) is { } timeout
            ? timeout.Interval.FixedLength ?? throw options.Invalid("idle_timeout", "cannot have months") : (long?)null;
        if (idle < 0 || (idle is not null && statement.Watermark is null))
            throw options.Invalid("idle_timeout", "must not be negative, and needs a WATERMARK");
        var relation = new Relation(statement.Name.Text, statement.Kind, [])
        {
            Topic = TopicOf(statement, options),
            Encoding = Encodings.GetValueOrDefault(isDebezium ? format["debezium-".Length..] : format, Encoding.Raw),
            IsDebezium = isDebezium,
            DecimalHandling = options.Choice("decimal_handling", "precise", "string", "double"),
            HasKafkaKey = options.Choice("key_format", "kafka") is not null,
            AllowedLosses = LossesOf(options),
            TransactionTopic = options.Text("transaction_topic"),
            Collection = options.Text("collection"),
        };
        return relation with { IdleTimeout = idle ?? relation.IdleTimeout };
    }

    /// <summary>Returns the view without its columns and its plan.</summary>
    public static Relation OfOptions(CreateView view, CatalogEntry entry)
    {
        var isMaterialized = view.Kind == ObjectKind.MaterializedView;
        var options = new Options(
            LayoutOptions.Others(view), isMaterialized ? ViewOptions : []);
        var format = options.Choice("format", [.. Encodings.Keys, "json-with-schema"]) ?? "json";
        return new Relation(entry.Name, view.Kind, [])
        {
            View = view,
            Generation = entry.Generation,
            Encoding = Encodings.GetValueOrDefault(format, Encoding.Json),
            EmbedsSchemas = format == "json-with-schema",
            AllowsPartial = options.Flag("allow_partial") ?? false,
            Topic = isMaterialized ? TopicOf(view, options) : null,
            IsExternal = entry.Engine is not null,
            Source = entry.Engine is null ? entry.Source : null,
            StoreId = entry.StoreId,
            UsesSessionZone = entry.OwnDefaults().PlainViewsUseSessionZone,
        };
    }

    private static Loss LossesOf(Options options)
    {
        var allowed = Loss.None;
        foreach (var name in (options.Text("allowed_losses") ?? "").Split(
            [',', ' '], StringSplitOptions.RemoveEmptyEntries))
            allowed |= Losses.TryGetValue(name.ToLowerInvariant(), out var loss) ? loss
                : throw options.Invalid("allowed_losses", $"can list only {string.Join(", ", Losses.Keys)}");
        return allowed;
    }

    /// <summary>Options cannot be altered, so a declaration of release 0.2.0 keeps the losses that it had.</summary>
    private static Relation WithRules(Relation relation, CatalogEntry entry) => entry.Rules >= CatalogEntry.ExactRules
        ? relation with { Modes = entry.Modes }
        : relation with { IsLenient = true, AllowedLosses = Losses.Values.Aggregate((all, loss) => all | loss) };

    private static string TopicOf(CreateStatement statement, Options options)
    {
        var topic = options.Text("topic") ?? statement.DefaultTopic ?? statement.Name.Text;
        var hasLegalCharacters = topic.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');
        if (hasLegalCharacters && topic is { Length: > 0 and <= MaxTopicLength } and not ("." or ".."))
            return topic;
        throw new SqlException(SqlState.InvalidName,
            $"a topic's name must have up to {MaxTopicLength} letters, digits, '.', '_' and '-'", statement.Name.At)
        {
            Hint = "Give one in WITH (topic = '...').",
        };
    }

    private static Relation WithColumns(
        Relation relation, CreateRelation statement, CatalogEntry entry, BindContext context)
    {
        var at = statement.Name.At;
        var inferred = entry.Columns;
        List<ColumnDefinition> declared =
        [
            .. (inferred ?? []).Select(it => new ColumnDefinition(new Name(it.Name, at), Parser.ParseType(it.Type))),
            .. statement.Columns,
        ];
        var first = declared.ConvertAll(it => it.Name.Text);
        var addedIn = Alter(declared, entry.Alterations ?? [], at);
        CheckNames([.. declared.Select(column => column.Name)], at);
        var columns = declared.ConvertAll(it =>
            new Column(it.Computed is null ? it.Name.Text : "", context.Resolve(it.Type ?? SqlType.Text))
            {
                IsNotNull = it.IsNotNull,
                AddedIn = addedIn.GetValueOrDefault(it.Name.Text),
            });
        var stored = (relation with { Columns = columns }).AllColumns;
        foreach (var (index, column) in declared.Index().Where(it => it.Item.Computed is not null))
        {
            var value = Binder.Bind(column.Computed!, stored, context).Typed();
            columns[index] = new Column(column.Name.Text, value.Type) { Computed = value };
        }
        if (relation.Encoding == Encoding.Raw && (columns.Count(it => it.Computed is null) != 1
            || columns[0] is not { Computed: null, Type.Kind: TypeKind.Text or TypeKind.Bytea }))
            throw new SqlException(SqlState.InvalidDefinition, "format 'raw' needs one column of type text or bytea",
                at);
        var key = KeyNamesOf(statement, entry).Select(name => KeyColumn(name, columns, context)).Distinct().ToList();
        key.ForEach(index => columns[index] = columns[index] with { IsNotNull = true });
        var hasCopies = key.Count == 0 && entry.Source is not null;
        if (hasCopies)
            key.AddRange(Enumerable.Range(0, columns.Count));
        if (key.Count > 0 != (statement.Kind == ObjectKind.Table))
            throw new SqlException(SqlState.InvalidDefinition,
                key.Count > 0 ? "a stream has no PRIMARY KEY" : "a table needs a PRIMARY KEY", at)
            {
                Hint = "A TABLE has the latest record of each key, and a STREAM has every record.",
            };
        if (relation.HasKafkaKey && !(key is [var only] && KafkaKeys.Supports(columns[only].Type)))
            throw new SqlException(SqlState.InvalidDefinition, "key_format 'kafka' needs a PRIMARY KEY of one column "
                + "of an integer type, double precision, text, uuid or bytea", at);
        relation = relation with
        {
            Columns = columns,
            Key = key.Count > 0 ? key : null,
            HasCopies = hasCopies,
            Topic = entry.Identities?[^1].Topic ?? relation.Topic,
            Source = entry.Source,
            StoreId = entry.StoreId,
            ColumnsIn = ColumnHistory.OfTable(first, entry.Alterations),
        };
        return statement.Watermark is null ? relation
            : relation with { Watermark = WatermarkOf(statement.Watermark, relation, context) };
    }

    private static IEnumerable<Name> KeyNamesOf(CreateRelation statement, CatalogEntry entry) =>
        statement.PrimaryKey.Count > 0 || statement.Kind == ObjectKind.Stream ? statement.PrimaryKey
        : (entry.Identities?[^1].Key ?? (entry.Columns ?? []).Where(it => it.IsKey).Select(it => it.Name))
            .Select(name => new Name(name, statement.Name.At));

    /// <summary>Applies alterations, and returns the generation of each column that they have added.</summary>
    private static Dictionary<string, int> Alter(
        List<ColumnDefinition> columns, IReadOnlyList<Alteration> alterations, Position at)
    {
        var addedIn = new Dictionary<string, int>();
        foreach (var alteration in alterations)
        {
            var (generation, name, type, _) = alteration;
            var index = columns.FindIndex(column => column.Name.Text == name);
            if (alteration.NewName is { } newName)
            {
                if (index >= 0)
                    columns[index] = columns[index] with { Name = new Name(newName, at) };
                addedIn[newName] = addedIn.GetValueOrDefault(name);
            }
            else if (type is null)
            {
                columns.RemoveAll(column => column.Name.Text == name);
            }
            else if (index >= 0)
            {
                columns[index] = columns[index] with { Type = Parser.ParseType(type) };
            }
            else
            {
                columns.Add(new ColumnDefinition(new Name(name, at), Parser.ParseType(type)));
                addedIn[name] = generation;
            }
        }
        return addedIn;
    }

    private static int KeyColumn(Name name, List<Column> columns, BindContext context) =>
        Binder.Bind(new Term(TermKind.Name, name.Text, name.At), columns, context).Index is var index
        && columns[index].Computed is null ? index
            : throw SqlException.Unsupported("a computed column in a key", name.At);

    private static Watermark WatermarkOf(WatermarkDefinition definition, Relation relation, BindContext context)
    {
        var (name, at) = definition.Column;
        var column = Binder.Bind(new Term(TermKind.Name, name, at), relation.AllColumns, context);
        if (!column.Type.IsTimestamp)
            throw new SqlException(SqlState.DatatypeMismatch, $"the watermark's column \"{name}\" must be a timestamp",
                at);
        return PlanNode.Shifted(Binder.Bind(definition.Expression, relation.AllColumns, context)) is var (index, offset)
            && index == column.Index && offset <= 0 ? new Watermark(index, -offset)
            : throw SqlException.Unsupported("a watermark other than its column minus an interval",
                definition.Expression.At);
    }

    private static Relation OfView(CreateView view, CatalogEntry entry, BindContext context)
    {
        var isMaterialized = view.Kind == ObjectKind.MaterializedView;
        var relation = OfOptions(view, entry);
        if (!isMaterialized && view.Emit is not { OnClose: null, Grace: null })
            throw SqlException.Unsupported("EMIT or GRACE PERIOD in a view that is not materialized", view.Emit.At);
        context = context with { IsBatch = !isMaterialized, Generation = entry.Generation };
        var plan = PlanOf(view, context) with { ChosenKey = entry.Key };
        if (entry is { Source: { } source, Engine: null }
            && plan.Inputs.FirstOrDefault(it => it.Source != source) is { } foreign)
            throw new SqlException(
                SqlState.InvalidDefinition, $"\"{foreign.Name}\" does not belong to source \"{source}\"");
        if (view.Columns.Count > plan.Columns.Count)
            throw new SqlException(SqlState.SyntaxError, "there are more names than columns", view.Columns[^1].At);
        var names = plan.Columns.Select(
            (it, i) => view.Columns.ElementAtOrDefault(i) ?? new Name(it.Name, view.Query.At)).ToList();
        CheckNames(names, view.Name.At);
        plan = entry.Result?.Keyed(plan, names.ConvertAll(name => name.Text)) ?? plan;
        var columns = plan.Columns.Zip(names, (column, name) => new Column(name.Text, column.Type)).ToList();
        relation = relation with
        {
            Columns = columns,
            Uses = plan.Uses,
            ColumnsIn = ColumnHistory.OfView(columns.ConvertAll(it => it.Name), entry.FormerColumns),
        };
        relation = SourceMeanings.OfView(relation, plan);
        var format = Encodings.First(it => it.Value == relation.Encoding).Key;
        if (format is "avro" or "protobuf" && names.Find(name => !IsFieldName(name.Text)) is { } odd)
            throw new SqlException(SqlState.InvalidName, $"\"{odd.Text}\" cannot be a field's name in {format}", odd.At)
            {
                Hint = "Use AS to give it a name of letters, digits and underscores.",
            };
        return !isMaterialized ? relation : relation with
        {
            Plan = plan,
            Key = plan.Root.IsAppendOnly ? null : plan.Key ?? [.. Enumerable.Range(0, columns.Count)],
            HasCopies = !plan.Root.IsAppendOnly && plan.Key is null,
        };
    }

    private static QueryPlan PlanOf(CreateView view, BindContext context)
    {
        var options = new Options(LayoutOptions.Others(view), ViewOptions);
        var step = options.Value("clock_granularity", SqlType.Interval)?.Interval;
        if (step is { FixedLength: not (>= Times.Second and <= Times.Day) })
            throw options.Invalid("clock_granularity", "must be from 1 second to 1 day");
        var limit = (int?)options.Value("recursion_limit", SqlType.Integer)?.Long;
        if (limit < 1)
            throw options.Invalid("recursion_limit", "must be positive");
        var plan = Binder.Plan(view.Query, view.Emit,
            context with { ClockStep = step?.FixedLength, RecursionLimit = limit ?? Limits.RecursiveSteps });
        if (step is not null && !plan.FollowsClock)
            throw options.Invalid("clock_granularity", "has an effect only if the query reads the clock");
        plan = plan with { PassesTraces = options.Flag("pass_trace") == true };
        if (plan.PassesTraces && !EmitsAtOnce(plan))
            throw options.Invalid("pass_trace", "needs a query that only filters, projects, unnests or unites streams");
        return limit is null || plan.Root.Nodes.Any(node => node is RecursionNode) ? plan
            : throw options.Invalid("recursion_limit", "has an effect only with WITH RECURSIVE");
    }

    /// <summary>Whether each row of the result is emitted while its one input record is processed.</summary>
    private static bool EmitsAtOnce(QueryPlan plan) => plan.Inputs.All(input => input.Key is null)
        && plan.Root.Nodes.All(node => node is ScanNode or ProjectNode or FilterNode or UnionNode or UnnestNode);

    private static bool IsFieldName(string name) =>
        !char.IsAsciiDigit(name[0]) && name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_');

    private static void CheckNames(List<Name> names, Position at)
    {
        if (names.Count is 0 or > Limits.Columns)
            throw new SqlException(SqlState.InvalidDefinition, $"there must be 1 to {Limits.Columns} columns", at);
        var seen = new HashSet<string>(StringComparer.Ordinal) { Relation.CopyField };
        if (names.Find(name => !seen.Add(name.Text)) is { } twice)
            throw new SqlException(SqlState.DuplicateColumn, $"column \"{twice.Text}\" specified more than once",
                twice.At)
            {
                Hint = "Give it another name, with AS in a query.",
            };
    }
}

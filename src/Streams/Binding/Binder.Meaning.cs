using Millrace.Base.Config;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>Chooses the <see cref="Meaning"/> of a query, which follows from the relations that it reads.</summary>
public sealed partial class Binder
{
    private static QueryPlan PlanWithMeaning(BindContext context, Func<QueryPlan> bind)
    {
        var plan = Under(context.NewMeaning(), bind);
        if (plan.Meaning.IsStale)
            plan = Under(plan.Meaning.Renewed(), bind);
        if (plan.Meaning.Database is not { } database || context is not { StoredName: { } view, IsBatch: false })
            return plan;
        if (context.HasReleasedMeaning)
        {
            return WithDifferencesFrom(Tried(new Meaning(null).Read(database), bind), plan,
                $"\"{view}\" is from an earlier release", "Drop it and create it again");
        }

        var ofSources = plan.Inputs.Where(input => input.Database is not null || !database.IsNative);
        return ofSources.All(input => input.Database?.Source == database.Source) ? plan
            : WithDifferencesFrom(plan.Meaning, Under(new Meaning(null) { IgnoresSource = true }, bind),
                $"\"{view}\" reads more than one source's tables", "Use AT TIME ZONE, COLLATE, or lower() for citext");
    }

    private static QueryPlan Under(Meaning meaning, Func<QueryPlan> bind) =>
        meaning.Apply(bind) with { Meaning = meaning };

    /// <summary>Finds what a query would use of a meaning. It must keep running even if that would refuse it.</summary>
    private static Meaning Tried(Meaning meaning, Func<QueryPlan> bind)
    {
        try
        {
            meaning.Apply(bind);
        }
        catch (SqlException refusal)
        {
            meaning.Note(SqlFinding.SettingsIgnored, refusal.Message);
        }
        return meaning;
    }

    private static QueryPlan WithDifferencesFrom(Meaning source, QueryPlan plan, string cause, string remedy)
    {
        plan.Meaning.Differences.UnionWith(source.Differences);
        plan.Meaning.NoteAllOf(source);
        if (string.Join(" and ", source.Uses.Except(plan.Meaning.Uses)) is [_, ..] ignored)
            plan.Meaning.Note(SqlFinding.SettingsIgnored, $"{cause}, so it ignores {ignored}. {remedy}");
        return plan;
    }

    /// <summary>Binds a relation. A view whose query is inlined keeps its own meaning, apart from the zone.</summary>
    private static Scope WithMeaningOf(Relation relation, Func<Relation, Scope> bind)
    {
        var outer = Meaning.Current.Read(relation.Database);
        if (outer.IgnoresSource && relation.Database is not null)
        {
            relation = relation with
            {
                Columns = [.. relation.Columns.Select(it => it with { Type = it.Type.Map(AsPlainText) })],
            };
        }
        if (relation.Meaning is not { } own)
            return bind(relation);
        var inner = relation.Kind == ObjectKind.View ? own.RenewedFor(outer, relation.UsesSessionZone) : own.Renewed();
        var scope = inner.Apply(() => bind(relation));
        if (inner.ChosenZone is { } chosen)
        {
            outer.Differences.UnionWith(inner.Differences);
            if (inner.UsedZone is { } used && used.Name != chosen.Name && !(used.IsUtc && chosen.IsUtc))
                outer.Differences.Add($"view \"{relation.Name}\" has the time zone {used.Name}, not the session's. "
                    + $"Replace it WITH (compatibility = '{Compatibility.Newest.Name}'), or use AT TIME ZONE in it");
        }
        outer.Uses.UnionWith(inner.Uses);
        outer.Secrets.UnionWith(inner.Secrets);
        outer.Differences.UnionWith(own.Differences);
        if (relation.Plan is null || inner.Codes.Count > 0)
            outer.NoteAllOf(own);
        return scope;

        static SqlType AsPlainText(SqlType type) => type == SqlType.Citext ? SqlType.Text : type.With(null);
    }

    private static Expr Collated(Expr value, Term term) => term.Collation is not { } name ? value
        : Located(name.At, () => Collations.Collate(value, name.Text));

    /// <summary>A cast makes real text of a value that only arrives as text. That of inet would add its mask.</summary>
    private static Expr OperandOfCast(Expr value, SqlType to)
    {
        if (to.Leaf.Kind != TypeKind.Numeric)
            NoteMoney(value);
        if (to.Leaf.Kind == TypeKind.Text)
            NoteText(value);
        if (to.Kind == TypeKind.Json)
            value = Functions.IgnoringJsonForm(value);
        if (to.IsAddress && value.Type.IsAddress)
            return value;
        if (value.Type == to)
            value = value.As(to);
        if (value.Type.Leaf.Collation is not { Provider: CollationProvider.OtherType } other)
            return value;
        if (!to.IsCollatable || other.Locale == "inet" || (other.Locale == "tstzrange" && Meaning.Current.HasZone()))
            Collations.NoteOtherType(value.Type);
        return Collations.Labeled(value, Meaning.Current.DefaultCollation());
    }

    /// <summary>Notes a computation with money. The functions that PostgreSQL lacks for varchar take text.</summary>
    private static Expr[] OperandsOfCall(string name, Expr[] args)
    {
        var onlyTests = name is "=" or "<>" or "<" or "<=" or ">" or ">=" or "in" or "is null" or "is distinct from"
            or "count";
        if (!onlyTests)
            Array.ForEach(args, NoteMoney);
        NoteMySqlDialect(name, args);

        var makesText =
            name is "concat" or "concat_ws" or "format" or "quote_literal" or "quote_nullable" or "array_to_string";
        if (makesText || (name == "||" && Array.Exists(args, arg => arg.Type.Kind == TypeKind.Text)))
            Array.ForEach(args, NoteText);

        // A text that is made from a range is no range.
        if (makesText || (name == "||" && Array.TrueForAll(args, arg => arg.Type.Element is null)))
            return Array.ConvertAll(
                args, arg => Functions.SubtypeOf(arg.Type.Leaf) is null ? arg : OperandOfCast(arg, SqlType.Text));
        return name is "min" or "max" or "string_agg" or "nullif" && !Array.Exists(args, arg => arg.Type.IsPadded)
            ? Array.ConvertAll(args, arg => arg.As(TypeVariant.None)) : args;
    }

    /// <summary>Notes a call that MySQL also accepts, but computes in another way.</summary>
    private static void NoteMySqlDialect(string name, Expr[] args)
    {
        if (Meaning.Current is not { Database: { Facts.Product: "mysql" or "mariadb" } database } meaning)
            return;
        var difference = name switch
        {
            "/" when Array.TrueForAll(args, arg => arg.Type.IsInteger) =>
                "dividing integers drops the fraction here. Cast one to numeric, or use div() to accept that",
            "min" or "max" or "<" or "<=" or ">" or ">=" when Array.Exists(args, arg => arg.Type.Labels is not null) =>
                "an enum is compared by the positions of its labels here, and not as text. Cast it to text, and "
                + "name its collation with COLLATE",
            _ => null,
        };
        if (difference is null)
            return;

        // Without the option, a query may rely on PostgreSQL's meaning, and so its view stays healthy.
        if (database.IsNative)
            meaning.Note(SqlFinding.TypeDiffers, difference);
        else
            meaning.Differences.Add(difference);
    }

    private static void NoteMoney(Expr operand)
    {
        if (operand.Type.HasMoney)
            Meaning.Current.Note(SqlFinding.TypeDiffers, "values of its type money are numeric here, without money's "
                + "rounding and currency symbol. Cast the column to numeric to accept that");
    }

    /// <summary>Notes that text is made of a value which has another text in the source.</summary>
    private static void NoteText(Expr operand)
    {
        var difference = operand.Type.Leaf switch
        {
            { Variant: TypeVariant.Hstore } => "the text of an hstore is JSON here. Cast it to jsonb to accept that",
            { Variant: TypeVariant.Json } => "the text of json is that of jsonb here, with sorted keys and other "
                + "spaces. Cast it to jsonb to accept that",
            { Kind: TypeKind.Struct, IsRow: false }
                when Meaning.Current.Database is not null && operand.Name != "row" =>
                "the text of a geometry or a composite value is JSON here. Use its fields, or to_jsonb()",
            _ => null,
        };
        if (difference is not null)
            Meaning.Current.Note(SqlFinding.TypeDiffers, difference);
    }

    /// <summary>A part of a json value is json too, and keeps its text in the source.</summary>
    private static Expr WithVariantOf(Expr[] args, string name, Expr result) =>
        name is "->" or "#>" or "json_extract_path" && args[0].Type.IsWrittenJson
            ? result.As(args[0].Type.Variant) : result;

    /// <summary>The key by which an aggregate sorts its own values; null if their bytes serve.</summary>
    private static Expr? OwnOrderOf(Term call, Expr value) => call switch
    {
        { Text: "min" or "max" } when value.Type is { Labels: not null } or { Kind: TypeKind.Text, IsAddress: true }
            or { Element: { Labels: not null, Declared: not null } } => value.AsOrdered(),
        { Text: "array_agg", IsDistinct: true, OrderBy: [] } when !Meaning.Current.IsReleased
            && (value.Type.Labels is not null || Functions.AsSortable(value) != value) => value.AsOrdered(),
        { Text: "min" or "max" } or { Text: "array_agg" or "string_agg", IsDistinct: true, OrderBy: [] } =>
            Collations.SortKeyOf(value),
        _ => null,
    };

    private static Expr? BindZoneSetting(Term call, Expr[] args) =>
        call.Text == "current_setting" && args is [{ Value.Kind: DatumKind.Bytes } name, .. { Length: <= 1 }]
        && name.Value.Text.Equals("TimeZone", StringComparison.OrdinalIgnoreCase)
            ? Expr.Literal(Datum.Of(Meaning.Current.Zone().Name), SqlType.Text) : null;
}

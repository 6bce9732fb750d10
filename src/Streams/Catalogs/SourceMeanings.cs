using Millrace.Base.Config;
using Millrace.Schemas.Tables;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>Gives the columns of a source's tables and views the meaning that they have in its database.</summary>
internal static class SourceMeanings
{
    public static Relation OfTable(Relation table, DatabaseFacts database, CatalogEntry entry, Compatibility defaults)
    {
        var source = new SourceDatabase(table.Source, database)
        {
            IsNative = entry.Rules >= CatalogEntry.NativeRules,
            ShowsTypes = defaults.ShowsSourceTypes,
        };
        var facts = (entry.Table?.Columns ?? []).ToLookup(column => column.Name);
        var marked = table.Columns.Select(column => column with
        {
            Type = column.Type.Map(it => it with
            {
                Variant = VariantOf(it, facts[column.Name].FirstOrDefault()?.Type.Split('(', '[')[0], database),
            }),
        });
        table = WithTexts(table with { Columns = [.. marked] }, source, (name, text) =>
            facts[name].FirstOrDefault() is { } column ? TypeOf(text, column, source.IsNative) : text);
        var declared = table.Columns.Select(column =>
            facts[column.Name].FirstOrDefault() is { } it ? column with { Type = Declared(column.Type, it) } : column);
        return source.ShowsTypes && database.Product == "postgresql" ? table with { Columns = [.. declared] } : table;
    }

    /// <summary>A view that is not materialized has the meaning of its reader, unless it has a source's.</summary>
    public static Relation OfView(Relation view, QueryPlan plan)
    {
        var meaning = plan.Meaning;
        if (view.Kind != ObjectKind.View || meaning is { Database: not null, IgnoresSource: false })
            view = view with { Meaning = meaning };
        return meaning.Database is { } database && plan.Inputs.All(input => input.Database?.Source == database.Source)
            ? WithTexts(view, database, (_, text) => text) : view;
    }

    /// <summary>Each text gets a collation, so that the keys of an index follow from its columns alone.</summary>
    private static Relation WithTexts(
        Relation relation, SourceDatabase database, Func<string, SqlType, SqlType> typeOf)
    {
        var usual = Collation.DefaultOf(database.Facts);
        var columns = relation.Columns.Select(column => column with
        {
            Type = column.Type.Map(
                it => it.IsCollatable && typeOf(column.Name, it) is var text ? text.With(text.Collation ?? usual) : it),
        });
        return relation with { Database = database, Columns = [.. columns] };
    }

    /// <summary>A column that is masked or arrives in another form, as a struct does, gets no name.</summary>
    private static SqlType Declared(SqlType type, ColumnFacts column)
    {
        var hasDeclaredForm = !column.IsMasked && type.Leaf.Kind < TypeKind.Array
            && column.Type.EndsWith(']') == (type != type.Leaf);
        return !hasDeclaredForm ? type : type.Map(leaf => (column.Domain ?? column.Enum) is { } named
            ? leaf with { Declared = new(named.Schema, named.Name) } : leaf.AsDeclared());
    }

    private static TypeVariant VariantOf(SqlType type, string? declared, DatabaseFacts database) => declared switch
    {
        "character varying" when type.Kind == TypeKind.Text => TypeVariant.Varchar,
        "money" when type.Kind == TypeKind.Numeric => TypeVariant.Money,
        { } name when type.Kind == TypeKind.Json && name.Split('.')[^1] == "hstore" => TypeVariant.Hstore,
        "json" when type.Kind == TypeKind.Json && database.Product == "postgresql" => TypeVariant.Json,
        _ => TypeVariant.None,
    };

    private static SqlType TypeOf(SqlType text, ColumnFacts column, bool isNative)
    {
        var own = column.Collation is not { } facts ? null
            : isNative ? Collation.Native(facts) : Collation.Of(facts, CollationOrigin.Column);
        return column.Type.Split('(', '[')[0].Split('.')[^1].ToLowerInvariant() switch
        {
            "citext" => SqlType.Citext.With(own),
            "name" or "\"char\"" =>
                text.With(own ?? new(CollationProvider.Libc, "C") { Origin = CollationOrigin.Column }),
            "" or "text" or "character" or "character varying" or "bpchar" or "char" or "varchar" or "tinytext"
                or "mediumtext" or "longtext" => text.With(own),
            var other => text.With(new(CollationProvider.OtherType, other)),
        };
    }
}

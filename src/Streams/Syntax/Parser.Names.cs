using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed record CreateSchema(Name Name, bool IfNotExists) : Statement;

public sealed record DropSchema(Name Name, bool IfExists, bool Cascades) : Statement;

/// <summary>ALTER ... RENAME TO, or ALTER ... SET SCHEMA.</summary>
/// <param name="NewName">Null if only the schema changes.</param>
/// <param name="NewSchema">Null if only the name changes.</param>
public sealed record RenameStatement(ObjectKind Kind, Name Name, bool IfExists, Name? NewName, Name? NewSchema)
    : Statement;

/// <summary>REFRESH MATERIALIZED VIEW, which has only to wait for the view.</summary>
public sealed record RefreshStatement(Name Name) : Statement;

public sealed partial class Parser
{
    private Func<Name, string?>? _resolve;
    private Dictionary<string, string>? _bindings;
    private IReadOnlyList<string>? _searchPath;

    internal static IEnumerable<string> ReservedWords => Reserved;

    /// <summary>Parses one statement whose names stand for other objects than they say.</summary>
    /// <param name="resolve">Returns the catalog's name for a relation's; null if it is as written.</param>
    internal static Statement Parse(string text, Func<Name, string?> resolve)
    {
        var parser = new Parser(text) { _resolve = resolve };
        return parser.ParseAll()[0] with { Bindings = parser._bindings };
    }

    private Name ParseRelationName() => Resolved(ParseQualifiedName());

    private Name ParseQualifiedName()
    {
        var name = ParseName();
        if (name.Text == "millrace" && Is(".") && Is(".", 2) && Accept("."))
            name = ParseName();
        while (Accept("."))
        {
            var schema = $"{name}" == SchemaNames.Public ? null : $"{name}";
            name = new Name(ParseLabel().Text, name.At) { Schema = schema, IsQualified = true };
        }
        return name;
    }

    private Name Resolved(Name name)
    {
        if (_resolve?.Invoke(name with { SearchPath = _searchPath }) is not { } target || target == $"{name}")
            return name;
        (_bindings ??= [])[name.Written] = target;
        return name with { Target = target };
    }

    /// <summary>Parses a statement about schemas or names; null if it is another.</summary>
    private Statement? ParseNaming()
    {
        if (Accept("create", "schema"))
        {
            var statement = new CreateSchema(IfNotExists: Accept("if", "not", "exists"), Name: ParseName());
            Refuse("authorization", "AUTHORIZATION", "A schema belongs to the user who creates it.");
            return statement;
        }
        if (Accept("drop", "schema"))
            return new DropSchema(IfExists: Accept("if", "exists"), Name: ParseName(),
                Cascades: !Accept("restrict") && Accept("cascade"));
        if (Accept("refresh", "materialized", "view"))
        {
            Accept("concurrently");
            var statement = new RefreshStatement(ParseRelationName());
            Accept("with", "data");
            return statement;
        }
        return Is("alter") && IsRenaming() ? ParseRenaming() : null;
    }

    private bool IsRenaming()
    {
        var end = _tokens.FindIndex(
            _index, it => it is { Kind: TokenKind.End } or { Kind: TokenKind.Symbol, Text: ";" });
        var verb = end - _index - 3;
        return verb > 2 && ((Is("rename", verb) && Is("to", verb + 1)) || (Is("set", verb) && Is("schema", verb + 1)));
    }

    private RenameStatement ParseRenaming()
    {
        Expect("alter");
        var statement = new RenameStatement(
            ParseKind("ALTER"), IfExists: Accept("if", "exists"), Name: ParseRelationName(), NewName: null,
            NewSchema: null);
        if (Accept("set", "schema"))
            return statement with { NewSchema = ParseName() };
        return Accept("rename", "to") ? statement with { NewName = ParseName() }
            : throw SqlException.Unsupported("RENAME of anything but a whole relation", Current.At);
    }
}

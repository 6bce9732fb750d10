using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Casts.Syntax;

/// <summary>
/// Reads a rule in the words of pgloader's CAST clause. A type has only a name, numbers and known words, so it can be
/// a part of a statement. Single use.
/// </summary>
internal sealed partial class CastParser(string text)
{
    private const string Syntax = "write \"type NAME\" or \"column TABLE.COLUMN\", and then any of \"to TYPE\", "
        + "\"drop default\", \"drop not null\" and \"using FUNCTION\"";

    private static readonly string[] TypeWords = ["varying", "precision", "with time zone", "without time zone"];

    private readonly List<Match> _tokens = [.. Token().Matches(text).AsEnumerable()];
    private int _at;

    private string Next => _at < _tokens.Count ? _tokens[_at].Value : "";

    /// <exception cref="ConnectorException">The text is no rule.</exception>
    public CastRule Parse()
    {
        if (text is CastRules.Defaults or CastRules.None)
            return new CastRule(text);
        var rule = Accept("column") ? new CastRule(text) { Column = Take(ColumnName(), "TABLE.COLUMN") }
            : Accept("type") ? new CastRule(text) { Type = Guarded(CastType.Of(Type())) }
            : throw Expected($"type, column, {CastRules.Defaults} or {CastRules.None}");
        return Next.Length == 0 ? rule : rule with { Cast = Options() with { IsOfColumn = rule.Type is null } };
    }

    private CastType Guarded(CastType type)
    {
        while (Accept("when"))
        {
            if (Accept("unsigned"))
                type = type with { IsUnsigned = true };
            else if (Accept("( = precision"))
                type = type with { Sizes = Sizes() };
            else
                throw Expected("unsigned or (= precision N)");
        }
        return type;
    }

    private ColumnCast Options()
    {
        var (cast, keepsNotNull) = (new ColumnCast(), false);
        while (Next.Length > 0)
        {
            if (cast.Type is null && Accept("to"))
                cast = cast with { Type = Type() };
            else if (cast.Function == CastFunction.None && Accept("using"))
                cast = cast with { Function = Function() };
            else if (Accept("drop default"))
                cast = cast with { DropsDefault = true };
            else if (Accept("drop not null"))
                cast = cast with { DropsNotNull = true };
            else if (Accept("keep not null"))
                keepsNotNull = true;
            else if (!Accept("keep default") && (cast.Type is null || !Accept("drop typemod")))
                throw Expected("an option that the rule does not have yet");
        }
        return cast with { DropsNotNull = cast.DropsNotNull || (CastRule.YieldsNull(cast.Function) && !keepsNotNull) };
    }

    private CastFunction Function()
    {
        var all = Enum.GetValues<CastFunction>()[1..];
        var function = Array.Find(all, it => Accept(CastRule.NameOf(it)));
        return function != CastFunction.None || ColumnCast.ImpliedFunctions.Any(Accept) ? function
            : throw Expected($"one of {string.Join(", ", all.Select(CastRule.NameOf))}");
    }

    private string Type()
    {
        var type = Take(TypeName(), "a type").ToLowerInvariant() + Words();
        if (Accept("("))
            type += $"({Sizes()}){Words()}";
        return type + (Accept("unsigned") ? " unsigned" : Accept("[ ]") ? "[]" : "");

        string Words() => Array.Find(TypeWords, Accept) is { } words ? $" {words}" : "";
    }

    private string Sizes()
    {
        var sizes = Take(Number(), "a number") + (Accept(",") ? $",{Take(Number(), "a number")}" : "");
        return Accept(")") ? sizes : throw Expected("a closing parenthesis");
    }

    private bool Accept(string phrase)
    {
        var words = phrase.Split(' ');
        var isNext = _tokens.Skip(_at).Take(words.Length).Select(token => token.Value)
            .SequenceEqual(words, StringComparer.OrdinalIgnoreCase);
        _at += isNext ? words.Length : 0;
        return isNext;
    }

    private string Take(Regex form, string subject) =>
        form.IsMatch(Next) ? _tokens[_at++].Value : throw Expected(subject);

    private ConnectorException Expected(string subject) => new($"the cast rule \"{text}\" is not valid: expected "
        + subject + (Next.Length == 0 ? " at its end" : $" at character {_tokens[_at].Index + 1}, but found {Next}"),
        Syntax);

    [GeneratedRegex(@"[^\s(),=\[\]]+|\S")]
    private static partial Regex Token();

    [GeneratedRegex(@"\A[^.]+(\.[^.]+)+\z")]
    private static partial Regex ColumnName();

    [GeneratedRegex(@"\A(?!(to|using|drop|keep|when)\z)[a-z_]\w*(\.[a-z_]\w*)?\z", RegexOptions.IgnoreCase)]
    private static partial Regex TypeName();

    [GeneratedRegex(@"\A[0-9]{1,8}\z")]
    private static partial Regex Number();
}

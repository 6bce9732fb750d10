using System.Text.RegularExpressions;

namespace Millrace.Pipelines.Rules.Casts.Syntax;

/// <summary>A type of the source, as a rule selects it.</summary>
/// <param name="Name">Without sizes and sign. The synonyms of standard SQL have one name.</param>
/// <param name="Sizes">The numbers in its parentheses, such as "10,2"; null for any.</param>
internal sealed partial record CastType(string Name, string? Sizes, bool IsUnsigned)
{
    public int Guards => (Sizes is null ? 0 : 1) + (IsUnsigned ? 1 : 0);

    /// <summary>Reads a type as a catalog prints it, or as a rule has it.</summary>
    public static CastType Of(string declared)
    {
        var name = Modifiers().Replace(declared, "").Split('.')[^1].ToLowerInvariant() switch
        {
            "integer" => "int",
            "numeric" => "decimal",
            "double precision" => "double",
            "character" => "char",
            "character varying" => "varchar",
            "timestamp without time zone" => "timestamp",
            "timestamp with time zone" => "timestamptz",
            "time without time zone" => "time",
            "time with time zone" => "timetz",
            var other => other,
        };
        var sizes = Numbers().Match(declared);
        return new(name, sizes.Success ? sizes.Value : null, Unsigned().IsMatch(declared));
    }

    public bool Includes(string declared) => Of(declared) is var other && other.Name == Name
        && (Sizes is null || Sizes == other.Sizes || Sizes == other.Sizes?.Split(',')[0])
        && (other.IsUnsigned || !IsUnsigned);

    [GeneratedRegex(@"\(.*\)| unsigned| zerofill|""", RegexOptions.Singleline)]
    private static partial Regex Modifiers();

    [GeneratedRegex(@"(?<=\A[^(]*\()[0-9,]+(?=\))")]
    private static partial Regex Numbers();

    [GeneratedRegex(@" unsigned( zerofill)?\z")]
    private static partial Regex Unsigned();
}

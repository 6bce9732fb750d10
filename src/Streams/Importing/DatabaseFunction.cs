using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Importing;

/// <summary>A function as PostgreSQL's catalog has it.</summary>
/// <param name="Header">Its statement without language, settings and body.</param>
/// <param name="Sql">Its whole statement.</param>
internal sealed record DatabaseFunction(string Header, string Language, string Body, string Sql)
{
    /// <summary>The symbol of the C function behind unaccent.</summary>
    public const string Unaccent = "unaccent_dict";

    private const string PathSetting = "search_path=";

    /// <summary>Each as NAME=VALUE.</summary>
    public required string[] Settings { get; init; }

    public required IReadOnlyList<string> UsualPath { get; init; }

    /// <summary>For unaccent, the JSON of its dictionary.</summary>
    public string? Accents { get; init; }

    /// <summary>The function with a body that stands in for its own.</summary>
    public CreateFunction Outline => (CreateFunction)Parser.Parse($"{Header} RETURN NULL")[0];

    /// <exception cref="SqlException">It cannot be written in SQL.</exception>
    public ObjectDefinition InSql()
    {
        var own = Array.Find(Settings, it => it.StartsWith(PathSetting, StringComparison.Ordinal));
        var text = Language switch
        {
            "sql" => Sql,
            _ when Accents is { } accents => $"{Header} RETURN {Unaccented(SqlText.Quote(accents))}",
            "plpgsql" => Header + string.Concat(Settings.Where(it => it != own).Select(SetClause))
                + $" LANGUAGE sql AS $translated$ {new Procedural(Outline, Body).ToQuery()} $translated$",
            _ => throw SqlException.Unsupported($"LANGUAGE {Language}"),
        };
        return new ObjectDefinition(text)
        {
            Path = own is null ? UsualPath : [.. own[PathSetting.Length..].Split(',').Select(it => it.Trim(' ', '"'))],
        };

        static string SetClause(string setting) =>
            $" SET {setting.Split('=')[0]} = {SqlText.Quote(setting.Split('=', 2)[1])}";
    }

    /// <summary>With two parameters, the first names a dictionary. Another than the usual one fails the cast.</summary>
    private string Unaccented(string accents) =>
        Outline.Parameters is [_] ? $"{Functions.ReplaceCharacters}($1, {accents})"
            : $"CASE split_part($1, '.', -1) WHEN 'unaccent' THEN {Functions.ReplaceCharacters}($2, {accents}) "
                + "ELSE ('the dictionary ' || $1 || ' is not imported')::boolean::text END";
}

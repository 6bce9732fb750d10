using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>A WITH list whose names are checked, so that no option is ignored.</summary>
public sealed class Options
{
    private readonly Dictionary<string, Option> _given = [];

    /// <exception cref="SqlException">An option is unknown or is given twice.</exception>
    public Options(IEnumerable<Option> given, params string[] known)
    {
        foreach (var option in given)
        {
            var (name, at) = option.Name;
            if (!known.Contains(name))
                throw new SqlException(SqlState.InvalidParameter, $"option \"{name}\" does not exist", at)
                {
                    Hint = (known.Contains("format") ? Remedies.ForOption(name) : null)
                        ?? SqlException.Nearest(name, known)
                        ?? (known.Length == 0 ? null : $"The options are {string.Join(", ", known)}."),
                };
            if (!_given.TryAdd(name, option))
                throw new SqlException(SqlState.SyntaxError, $"option \"{name}\" is given twice", at);
        }
    }

    public string? Text(string name) => _given.GetValueOrDefault(name)?.Value;

    /// <summary>Returns the items between an option's commas.</summary>
    public string[] List(string name) =>
        (Text(name) ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public bool? Flag(string name) => Value(name, SqlType.Boolean)?.IsTrue;

    /// <summary>Returns an option that must have one of these values, in lower case.</summary>
    public string? Choice(string name, params string[] values) =>
        Text(name)?.ToLowerInvariant() is not { } value ? null
        : values.Contains(value) ? value : throw Invalid(name, $"must be one of {string.Join(", ", values)}");

    public Datum? Value(string name, SqlType type)
    {
        try
        {
            return Text(name) is { } text ? SqlText.Parse(text, type) : null;
        }
        catch (SqlException)
        {
            throw Invalid(name, $"must be a value of type {type}");
        }
    }

    /// <summary>An error at an option that is given.</summary>
    public SqlException Invalid(string name, string problem) =>
        new(SqlState.InvalidParameter, $"option \"{name}\" {problem}", _given[name].Name.At);
}

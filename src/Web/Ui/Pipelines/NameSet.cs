using Millrace.Connect.Config;
using Millrace.Pipelines.Products;

namespace Millrace.Web.Ui.Pipelines;

/// <summary>
/// One of a pipeline's lists of tables or columns, while a form edits it. Plain names are looked up and not matched,
/// because each of thousands of tables may have its own.
/// </summary>
/// <param name="parts">How many parts a name with its schema has.</param>
internal sealed class NameSet(IReadOnlyList<string> stored, int parts)
{
    private static readonly StringComparer Comparer = StringComparer.OrdinalIgnoreCase;

    private SortedSet<string> _names = new(stored, Comparer);
    private List<UserPattern>? _patterns;

    public IReadOnlyCollection<string> Names => _names;

    public List<string> Added => [.. _names.Except(stored, Comparer)];

    public List<string> Removed => [.. stored.Except(_names, Comparer)];

    public string Text
    {
        get => string.Join(", ", _names);
        set
        {
            const StringSplitOptions Items = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
            _names = new(value.Split(',', Items), Comparer);
            _patterns = null;
        }
    }

    public bool Has(string name) => _names.Contains(name) || _names.Contains(WithoutSchema(name)) || HasByPattern(name);

    /// <summary>Whether a name with * stands for it, so that it cannot be taken out alone.</summary>
    public bool HasByPattern(string name)
    {
        _patterns ??= [.. _names.Where(IsPattern).Select(it => TableSelection.PatternOf(it, parts))];
        return _patterns.Exists(pattern => pattern.IsMatch(name));
    }

    /// <summary>Whether a listed name without a schema stands for it and for another of these.</summary>
    public bool HasJointly(string name, IEnumerable<string> all) => _names.Contains(WithoutSchema(name))
        && all.Any(other => other != name && Comparer.Equals(WithoutSchema(other), WithoutSchema(name)));

    public void Set(string name, bool isListed)
    {
        if (!isListed)
            _names.ExceptWith([name, WithoutSchema(name)]);
        else if (!Has(name))
            _names.Add(name);
        if (IsPattern(name))
            _patterns = null;
    }

    private static bool IsPattern(string name) => name.Contains('*', StringComparison.Ordinal);

    private string WithoutSchema(string name) => name.AsSpan().Count('.') < parts ? name.Split('.', 2)[^1] : name;
}

using System.Text;
using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>Literal text of a <see cref="NameTemplate"/>, or the name of one of its variables.</summary>
public readonly record struct TemplatePart(string Text, bool IsVariable)
{
    public bool IsTopic => IsVariable && Text == NameTemplate.Topic;

    /// <summary>The part as it was written.</summary>
    public override string ToString() => IsVariable ? $"${{{Text}}}" : Text;
}

/// <summary>
/// The name of a table, collection, key, topic or URL with variables such as <c>${topic}</c>. Each user decides which
/// other variables there are, and how their values are escaped. Immutable.
/// </summary>
public sealed partial class NameTemplate
{
    /// <summary>The variable for the record's topic.</summary>
    public const string Topic = "topic";

    /// <summary>The template that is the topic's name alone.</summary>
    public const string OfTopic = "${topic}";

    private readonly string _text;
    private readonly TemplatePart[] _parts;

    public NameTemplate(string text)
    {
        _text = text;

        // Split alternates between literal text and the variables' names.
        _parts =
        [
            .. Variable().Split(text).Select((part, index) => new TemplatePart(part, IsVariable: index % 2 == 1))
                .Where(part => part.IsVariable || part.Text.Length > 0),
        ];
    }

    public IReadOnlyList<TemplatePart> Parts => _parts;

    /// <summary>The names of the variables besides the topic, whose values differ between its records.</summary>
    public IEnumerable<string> RecordVariables =>
        _parts.Where(part => part is { IsVariable: true, IsTopic: false }).Select(part => part.Text);

    public static bool HasTopic(string template) => template.Contains(OfTopic, StringComparison.Ordinal);

    /// <summary>Returns a template with a topic's name in it. Other variables stay.</summary>
    public static string WithTopic(string template, string topic) =>
        template.Replace(OfTopic, topic, StringComparison.Ordinal);

    /// <summary>Replaces every variable. A value is never searched for variables.</summary>
    /// <param name="source">What the values come from, such as a record.</param>
    /// <param name="valueOf">Returns a variable's value by its name.</param>
    public string Fill<T>(T source, Func<string, T, string> valueOf)
    {
        if (_parts is [] or [{ IsVariable: false }])
            return _text;
        var name = new StringBuilder();
        foreach (var part in _parts)
            name.Append(part.IsVariable ? valueOf(part.Text, source) : part.Text);
        return name.ToString();
    }

    [GeneratedRegex(@"\$\{([^}\n]*)\}")]
    private static partial Regex Variable();
}

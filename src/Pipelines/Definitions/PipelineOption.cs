using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect;

namespace Millrace.Pipelines.Definitions;

/// <summary>One option of a pipeline, as its <see cref="OptionAttribute"/> declares it. Immutable.</summary>
public sealed partial class PipelineOption
{
    private readonly PropertyInfo _member;

    private PipelineOption(PropertyInfo member, OptionAttribute declared)
    {
        _member = member;
        Declared = declared;
        Name = declared.Name ?? "--" + JsonNamingPolicy.KebabCaseLower.ConvertName(member.Name);
        Key = JsonNamingPolicy.SnakeCaseLower.ConvertName(member.Name);
        Kind = declared.Kind != OptionKind.Usual ? declared.Kind : KindOf(member.PropertyType);
    }

    public static IReadOnlyList<PipelineOption> All { get; } =
    [
        .. from member in typeof(PipelineRequest).GetProperties()
           let declared = member.GetCustomAttribute<OptionAttribute>()
           where declared is not null
           orderby declared.Place
           select new PipelineOption(member, declared),
    ];

    /// <summary>On the command line, with its dashes.</summary>
    public string Name { get; }

    /// <summary>In REST's bodies and in the file.</summary>
    public string Key { get; }

    /// <summary>In SQL; null if a source does not have it.</summary>
    public string? SqlName => Declared.InSql ? Name[2..].Replace('-', '_') : null;

    public OptionKind Kind { get; }

    public string Description => Declared.Description;

    public OptionSubject Subject => Declared.Subject;

    /// <summary>Stands for the value in help texts.</summary>
    public string? ValueName => Declared.Value ?? Declared.Choices;

    public IReadOnlyList<string> Choices => Declared.Choices?.Split('|') ?? [];

    public bool IsList => Kind is OptionKind.Names or OptionKind.Texts;

    /// <summary>Whether only a change of a pipeline takes it.</summary>
    public bool IsOfChange => Declared.Removes is not null
        || _member.Name is nameof(PipelineRequest.MoveRules) or nameof(PipelineRequest.OverwriteTarget);

    /// <summary>Whether a stream refuses it.</summary>
    public bool NeedsTarget =>
        Declared.NeedsTarget || Declared is { SinkProperty: not null, Subject: not OptionSubject.Privacy };

    public bool IsInFile => Declared.InFile && !IsOfChange;

    /// <summary>A bool, long or string; null for a list, and for an option without a default.</summary>
    public object? Default => Kind switch
    {
        _ when IsList || !Declared.HasDefault => null,
        OptionKind.Flag => false,
        OptionKind.Choice => Choices[0],
        _ => Declared.Default,
    };

    /// <summary>The options with one value that a definition stores.</summary>
    internal static IEnumerable<PipelineOption> Policies =>
        All.Where(it => !it.IsList && it._member.DeclaringType == typeof(PipelineOptions));

    internal OptionAttribute Declared { get; }

    /// <param name="member">Its name in <see cref="PipelineRequest"/>.</param>
    public static PipelineOption Of(string member) => All.First(option => option._member.Name == member);

    /// <param name="name">With its dashes.</param>
    public static PipelineOption? Find(string name) => All.FirstOrDefault(option => option.Name == name);

    /// <summary>The items of an option that may be repeated, and may have several between commas.</summary>
    public static string[] Items(IEnumerable<string>? given) =>
    [
        .. (given ?? []).SelectMany(list => Separator().Split(list))
            .Select(item => item.Trim().Replace(@"\,", ",", StringComparison.Ordinal)),
    ];

    /// <summary>Gives the options that a message mentions outside its commands the names of another interface. It
    /// replaces only declared names, so a message may have any wording.
    /// </summary>
    /// <param name="spell">Returns null to keep an option's name.</param>
    internal static string Respell(string message, Func<PipelineOption, string?> spell) =>
        Mention().Replace(message, it => (Find(it.Value) is { } option ? spell(option) : null) ?? it.Value);

    /// <summary>Returns null if the options do not have it. A number is a long.</summary>
    public object? ValueIn(PipelineOptions options) => _member.GetValue(options) is var value && value is int number
        ? (long)number
        : value;

    /// <param name="value">A bool, long, string or list of strings; null for none.</param>
    public T With<T>(T options, object? value)
        where T : PipelineOptions
    {
        var changed = options with { };
        var isSmall = _member.PropertyType == typeof(int?);
        _member.SetValue(changed, isSmall && value is long number ? int.CreateSaturating(number) : value);
        return changed;
    }

    /// <summary>Adds the option to a request as a remedy's command has it.</summary>
    /// <param name="text">Null for a flag that is turned on.</param>
    internal PipelineRequest AddTo(PipelineRequest request, string? text) => With(request, Kind switch
    {
        OptionKind.Flag => text != "false",
        OptionKind.Choice or OptionKind.Text => text,
        OptionKind.Names => (string[])[.. ItemsIn(request), .. Items([text ?? ""])],
        OptionKind.Texts => (string[])[.. ItemsIn(request), text ?? ""],
        _ => long.Parse(text ?? "", CultureInfo.InvariantCulture),
    });

    /// <summary>Whether a request has it with another value than its default.</summary>
    internal bool IsSetIn(PipelineRequest request) =>
        IsList ? ItemsIn(request).Count > 0 : PropertyIn(request) is { Length: > 0 };

    /// <summary>The value of its connector's property: null if it is not given, and empty for the default.</summary>
    internal string? PropertyIn(PipelineOptions options) => PropertyLists.Unless(ValueIn(options), Default);

    /// <exception cref="ConnectorException">Its value is not possible.</exception>
    internal void Check(PipelineOptions options)
    {
        var isPossible = ValueIn(options) switch
        {
            long number => number.Equals(Default) || (number >= Declared.Min && number <= Declared.Max),
            string text when Declared.Pattern is not null =>
                Regex.IsMatch(text, $@"\A{Declared.Pattern}\z", RegexOptions.None, Regex.InfiniteMatchTimeout),
            string choice when Kind == OptionKind.Choice => Choices.Contains(choice),
            _ => true,
        };
        var possible = Kind == OptionKind.Choice ? string.Join(" or ", Choices) : $"{Declared.Min} to {Declared.Max}";
        if (!isPossible)
            throw new ConnectorException(
                $"the value of {Name} is not possible", $"give {Declared.Possible ?? possible}");
    }

    private static OptionKind KindOf(Type type) => type switch
    {
        _ when type == typeof(bool?) => OptionKind.Flag,
        _ when type == typeof(string) => OptionKind.Choice,
        _ when type == typeof(IReadOnlyList<string>) => OptionKind.Names,
        _ => OptionKind.Number,
    };

    [GeneratedRegex(@"(?<!\\),")]
    private static partial Regex Separator();

    [GeneratedRegex(@"(?<!'millrace [^']*|\S)--[a-z-]+")]
    private static partial Regex Mention();

    private IReadOnlyList<string> ItemsIn(PipelineRequest request) => ValueIn(request) as IReadOnlyList<string> ?? [];
}

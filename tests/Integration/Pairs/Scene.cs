using Millrace.Integration.Connect;
using Millrace.Integration.Pairs.Choices;
using Millrace.Integration.Pairs.Rules;
using Millrace.Integration.Pairs.Shop;

namespace Millrace.Integration.Pairs;

/// <summary>The source, the target and the commands of one seed.</summary>
/// <param name="note">Adds a line to the script that a failure shows.</param>
internal sealed class Scene(Workbench bench, ShopDatabase shop, IDestination target, string name, Action<string> note)
{
    public ShopDatabase Shop => shop;

    public IDestination Target => target;

    public string Pipeline => name;

    public string Bootstrap => bench.Server.Bootstrap;

    /// <summary>The server's log, also of earlier seeds.</summary>
    public string Log => bench.Server.AllErrors;

    public void Note(string text) => note(text);

    public RuleSet RulesOf(Combination combination) => new(combination, shop.Tables, bench.KeyFile);

    public string[] CommandOf(Combination combination) =>
    [
        .. target.CommandFrom(shop.Database), "--name", name,
        .. bench.HasChoiceOfDefaults ? ["--compatibility", combination.Defaults] : Array.Empty<string>(),
        .. RulesOf(combination).Options,
    ];

    public Task<CommandResult> TryAsync(params IEnumerable<string> arguments) => bench.RunAsync(arguments);

    /// <summary>Runs a command that must succeed, and returns what it has printed.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        note($"millrace {CommandLineOf(arguments)}");
        var result = await bench.RunAsync(arguments);
        Assert.True(result.Code == 0, $"The last command ends with {result.Code}: {result.Text}");
        return result.Text;
    }

    public Task<List<string>> TopicsAsync() => Task.Run(() => TopicReader.Topics(Bootstrap, _ => true));

    public static string CommandLineOf(IEnumerable<string> arguments) =>
        string.Join(' ', arguments.Select(word => word.AsSpan().ContainsAny(" $*?&") ? $"\"{word}\"" : word));
}

using Millrace.Base.Config;

namespace Millrace.Connect.Config;

/// <summary>Collects the errors and warnings of one configuration, so that the user gets all of them at once.</summary>
public sealed class ConfigReport
{
    private const int MaxProblems = 100;
    private readonly List<ConfigException> _problems = [];
    private readonly List<(string Key, string Remark)> _remarks = [];

    /// <summary>One line that names every property with a remark; null if there is none.</summary>
    public string? Warning => _remarks.Count == 0 ? null
        : "Properties that have no effect or an old name: " + string.Join("; ", _remarks.Distinct()
            .GroupBy(r => r.Remark, r => Secrets.ShownKey(r.Key)).Select(g => $"{string.Join(", ", g)} ({g.Key})"));

    /// <summary>If set, receives the definitions of the properties that transforms read, by name.</summary>
    public Dictionary<string, ConfigDefinition>? Definitions { get; init; }

    public bool HasProblems => _problems.Count > 0;

    public void Warn(string key, string remark) => _remarks.Add((key, remark));

    public void Add(string key, string? value, string remedy) => Add(new ConfigException(key, value, remedy));

    /// <summary>Keeps the first problem of each property; later ones are usually its consequences.</summary>
    /// <exception cref="ConfigException">The maximum number of problems is reached; checking stops.</exception>
    public void Add(ConfigException wrong)
    {
        foreach (var problem in wrong.Problems)
        {
            if (_problems.Count < MaxProblems && !_problems.Exists(earlier => earlier.Key == problem.Key))
                _problems.Add(problem);
        }
        if (_problems.Count == MaxProblems)
            ThrowIfWrong();
    }

    /// <summary>Runs a check and records what it throws.</summary>
    public void Check(Action check)
    {
        try
        {
            check();
        }
        catch (ConfigException wrong)
        {
            Add(wrong);
        }
    }

    public void ThrowIfWrong()
    {
        if (_problems.Count > 0)
            throw ConfigException.Of(_problems);
    }
}

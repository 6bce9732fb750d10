using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>A pipeline's pseudonyms for one session or comparison. Without rules it changes nothing. Owned by one
/// task.</summary>
internal sealed class PseudonymSession
{
    private readonly string _pipeline;
    private readonly PseudonymKey _key;

    /// <exception cref="ConnectorException">The key or the definition is missing.</exception>
    public PseudonymSession(ConnectorConfig sink)
    {
        _pipeline = sink.Name;
        Rules = PseudonymRules.Of(sink.Given);
        _key = PseudonymKey.Of(Rules, sink.Given);
        if (Rules.IsEmpty && sink.Given.ContainsKey(PipelineSettings.PseudonymsProperty))
            throw new ConnectorException($"the definition of pipeline {_pipeline} has lost its pseudonyms",
                "give --pseudonym and --allow-columns again to the command pipeline alter");
    }

    public PseudonymRules Rules { get; }

    /// <summary>Items for <see cref="TargetState.Hidden"/>.</summary>
    public IEnumerable<string> Hidden => Rules.Options.Pseudonym.Select(rule => $"--pseudonym {rule}")
        .Concat(Rules.Options.AllowColumns.Select(name => $"--allow-columns {name}"));

    private PseudonymEvents Events => field ??= new(Rules, _key);

    public ITarget Before(ITarget target, SourceScheme source) =>
        Rules.IsEmpty ? target : new PseudonymTarget(target, Rules, _key, source, _pipeline);

    public DescribedTable Describe(DescribedTable table) => Rules.Apply(table);

    /// <summary>Gives a comparison a table's records as the target gets them; null without rules.</summary>
    public Func<ReadRecord, ReadRecord>? RewriteOf(string table) =>
        Rules.IsEmpty ? null : record => Rewrite(table, record);

    private ReadRecord Rewrite(string table, ReadRecord record)
    {
        try
        {
            return Events.Apply(table, record);
        }
        catch (TableRefusedException refused)
        {
            throw new ConnectorException(refused.Message, "then compare again", refused);
        }
    }
}

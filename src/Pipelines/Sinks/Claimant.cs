using System.Security.Cryptography;
using System.Text;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>The stored text of a claim.</summary>
/// <param name="Source">The URL of the pipeline's source, without its login.</param>
/// <param name="Rows">A digest of what decides the rows that the pipeline writes to the table.</param>
/// <param name="SourceName">See <see cref="Tenancy.SourceName"/>.</param>
internal sealed record Claim(string Pipeline, string Source, string Rows, string? SourceName);

/// <summary>A pipeline as the owner of tables in a target that is not relational. Pure.</summary>
internal sealed class Claimant(ConnectorConfig sink)
{
    private readonly PipelineDefinition _definition =
        PipelineDefinition.Of(sink.Given, capture: new Dictionary<string, string>());

    /// <summary>
    /// Identifies the pipeline's claims. Two servers can have pipelines of one name, so it also depends on the source.
    /// A pipeline that is created again after a lost data directory has the same one.
    /// </summary>
    public string Holder => field ??= DigestOf(sink.Name, Source.Identity ?? Source.Address, Database);

    private KnownDatabase Source => _definition.Source;

    private string Database => Source.Address.Split('/')[^1];

    public static string PipelineOf(StoredClaim stored) => Parse(stored).Pipeline;

    public string TextOf(JournalTable table) => StoredJson.Write(ClaimOn(table));

    /// <summary>Whether this pipeline would remove or replace rows that another one writes.</summary>
    public bool IsRival(StoredClaim stored, JournalTable table)
    {
        var (own, other) = (ClaimOn(table), Parse(stored));
        var areApart = own.SourceName is not null && other.SourceName is not null && own.SourceName != other.SourceName;
        return stored.Holder != Holder && own.Rows != other.Rows && !areApart;
    }

    /// <inheritdoc cref="TableOwner.RefusalOf"/>
    public Finding ConflictOf(StoredClaim rival, JournalTable table, bool exists)
    {
        var other = Parse(rival);
        var refusal = new TableOwner(rival.Place, other.Pipeline, other.Source, rival.Removal)
            .RefusalOf(table, sink.Name, exists);
        if (other.Pipeline == sink.Name)
        {
            // The target stores positions by the pipelines' names.
            return refusal with
            {
                Problem = $"{refusal.Problem}. That is another pipeline of this name",
                Cure = $"create this pipeline with another --name, and {refusal.Cure}",
            };
        }
        return other.SourceName is null || other.SourceName != ClaimOn(table).SourceName ? refusal
            : refusal with { Cure = $"give another --source-name. Or {refusal.Cure}" };
    }

    private static Claim Parse(StoredClaim stored) => StoredJson.Read<Claim>(stored.Text);

    private static string DigestOf(params string?[] parts) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', parts))), 0, 8);

    private Claim ClaimOn(JournalTable table)
    {
        var rule = _definition.Rules.GetValueOrDefault(table.FullName);
        var sourceName = Tenancy.Of(sink.Given).SourceName;
        var rows = DigestOf(Source.Address, Source.Identity, table.FullName, rule?.Where, rule?.Mode, sourceName);
        return new Claim(sink.Name, Source.Address, rows, sourceName);
    }
}

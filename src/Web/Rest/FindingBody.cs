using Millrace.Connect;
using Millrace.Web.Findings;

namespace Millrace.Web.Rest;

/// <summary>A finding as a connector's status and GET /findings have it.</summary>
internal sealed record FindingBody(
    string Name, string Problem, string Cure, string Id, string? Table, bool IsWrong, bool IsAccepted)
{
    public IReadOnlyList<RemedyCommand> Commands { get; init; } = [];

    /// <summary>The object whose result is wrong. This and the next members are null for a warning.</summary>
    public ObjectId? Object { get; init; }

    public ObjectId? Origin { get; init; }

    public string? Accept { get; init; }

    public static FindingBody Of(Finding finding) =>
        new(finding.Name, finding.Problem, finding.Cure, finding.Id, finding.Table, finding.IsWrong, finding.IsAccepted)
        {
            Commands = finding.Commands ?? [],
        };

    public static FindingBody Of(WrongResult result) =>
        Of(result.Shown) with { Object = result.Object, Origin = result.Origin, Accept = result.Accept.Text };
}

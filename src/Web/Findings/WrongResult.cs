using Millrace.Connect;

namespace Millrace.Web.Findings;

/// <summary>Something that can have a wrong result. Objects of different kinds may have the same name.</summary>
internal readonly record struct ObjectId(string Kind, string Name)
{
    public const string Connector = "connector", Pipeline = "pipeline", Topic = "topic";

    /// <summary>SQL's objects. A stream counts as a table, and a continuous INSERT as a view.</summary>
    public const string Source = "source", Table = "table", View = "view";

    public override string ToString() => $"{Kind} {Name}";
}

/// <summary>A finding that has reached an object.</summary>
/// <param name="Origin">The object in which it has arisen; null if the caller may not see that.</param>
/// <param name="Finding">Is accepted if this object accepts it.</param>
internal sealed record WrongResult(ObjectId Object, ObjectId? Origin, Finding Finding)
{
    /// <summary>The finding, whose problem names the origin if that is another object.</summary>
    public Finding Shown => Origin is { } origin && origin != Object
        ? Finding with { Problem = $"{origin}: {Finding.Problem}" } : Finding;

    /// <summary>The same for a page, whose fix also says how to accept it.</summary>
    public Finding WithAccept =>
        Finding.IsAccepted ? Shown : Shown.With(Finding.Remedy + "\nTo accept it instead, " + Accept);

    /// <summary>How a user accepts it.</summary>
    public required Remedy Accept { get; init; }
}

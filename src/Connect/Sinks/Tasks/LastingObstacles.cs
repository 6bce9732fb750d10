namespace Millrace.Connect.Sinks.Tasks;

/// <summary>The obstacles to a repair that restore.repair=all does not remove, as the ends of sentences.</summary>
internal static class LastingObstacles
{
    public const string LacksRecords = "the topic does not have all of its records";
    public const string NamesNoTable = "the topic has no record that names its table";
    public const string IsShared = "other topics are written there too";
    public const string CannotWrite = "the sink cannot write them";
    public const string CannotRemove = "the sink cannot remove them";
    public const string CannotList = "its rows cannot be listed";

    private static readonly string[] All =
        [LacksRecords, NamesNoTable, IsShared, CannotWrite, CannotRemove, CannotList];

    public static bool Include(string obstacle) => All.Any(end => obstacle.EndsWith(end, StringComparison.Ordinal));
}

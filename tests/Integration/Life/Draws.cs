namespace Millrace.Integration.Life;

internal static class Draws
{
    public static bool OneIn(this Random random, int cases) => random.Next(cases) == 0;

    public static T Pick<T>(this Random random, params IEnumerable<T> choices)
    {
        var all = choices.ToList();
        return all[random.Next(all.Count)];
    }
}

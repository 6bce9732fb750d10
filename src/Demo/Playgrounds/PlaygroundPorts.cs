using System.Globalization;

namespace Millrace.Demo.Playgrounds;

/// <summary>The playground's ports on 127.0.0.1.</summary>
internal sealed record PlaygroundPorts(int Kafka, int Http, int Sql, int Postgres)
{
    /// <summary>The commands' defaults, and a port that an installed PostgreSQL leaves free.</summary>
    public static readonly PlaygroundPorts Default = new(9092, 8083, 9432, 5544);

    private int[] All => [Kafka, Http, Sql, Postgres];

    /// <summary>Returns null unless the text has four different ports.</summary>
    public static PlaygroundPorts? Parse(string text)
    {
        var ports = Array.ConvertAll(
            text.Split(','), port => ushort.TryParse(port, CultureInfo.InvariantCulture, out var number) ? number : 0);
        var isValid = ports.Length == 4 && ports.Except([0]).Count() == 4;
        return isValid ? new(ports[0], ports[1], ports[2], ports[3]) : null;
    }

    /// <summary>A busy port is not replaced silently, because the user's next commands would reach its owner.</summary>
    public void ThrowIfBusy()
    {
        var busy = Array.FindAll(All, port => !FreePort.IsFree(port));
        if (busy.Length == 0)
            return;
        var free = All.Select(port => busy.Contains(port) ? FreePort.Next() : port);
        throw new DemoException($"Cannot listen on port {string.Join(", ", busy)}. Stop the program that uses it, "
            + $"or run: millrace playground --ports {string.Join(',', free)}");
    }

    public override string ToString() => string.Join(',', All);
}

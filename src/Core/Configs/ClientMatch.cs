using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Core.Model;

namespace Millrace.Core.Configs;

/// <summary>
/// Selects the clients of a client-metrics subscription (KIP-714). Each listed key has a pattern, which must match the
/// client's whole value. Matching takes linear time for any pattern.
/// </summary>
internal sealed class ClientMatch
{
    public static readonly ImmutableArray<string> Keys =
    [
        "client_instance_id", "client_id", "client_software_name", "client_software_version", "client_source_address",
        "client_source_port",
    ];

    private readonly Dictionary<string, LinearPattern> _patterns = [];

    public static bool TryParse(string text, out ClientMatch match)
    {
        match = new ClientMatch();
        foreach (var item in ConfigText.Items(text))
        {
            var equals = item.IndexOf('=');
            if (equals < 0 || !Keys.Contains(item[..equals].Trim())
                || !LinearPattern.TryParse(item[(equals + 1)..].Trim(), out var pattern, out _))
                return false;
            match._patterns[item[..equals].Trim()] = pattern;
        }

        return true;
    }

    /// <param name="valueOf">The client's value for one of <see cref="Keys"/>.</param>
    public bool Holds(Func<string, string> valueOf) =>
        _patterns.All(pattern => pattern.Value.Matches(valueOf(pattern.Key)));
}

using System.Collections;
using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Core.Configs;
using Millrace.Core.Security;
using Millrace.Protocol.Sasl;

namespace Millrace.Configuration;

/// <summary>Reads the JAAS file, checks the SASL settings of each listener, and reports those without effect.</summary>
internal static partial class LoginSettings
{
    public const string JavaOptions = "KAFKA_OPTS";

    /// <summary>The JAAS file that <c>KAFKA_OPTS</c> names, if any.</summary>
    public static GivenValue[] FileIn(IDictionary environment) =>
        environment[JavaOptions] is string options && FileOption().Matches(options) is [.., var last]
            ? [new GivenValue(SaslConfigs.JaasFile, last.Groups["path"].Value, JavaOptions)]
            : [];

    /// <summary>Completes <paramref name="broker"/> with its JAAS file, and adds every problem to the report.</summary>
    public static void Read(
        BrokerSettings broker, IReadOnlyList<BrokerListener> listeners, ClusterSettings? cluster,
        IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
    {
        // Each SASL listener, with the setting that names this node's mechanism if it logs in there.
        var uses = listeners.Where(it => it.Protocol.UsesSasl).ToDictionary(it => it.Name, _ => (string?)null);
        if (cluster is { InterBrokerProtocol.UsesSasl: true, IsBroker: true })
            uses[cluster.InterBrokerListenerName] = SaslConfigs.InterBrokerMechanism;
        if (cluster is { ControllerProtocol.UsesSasl: true })
            uses[cluster.ControllerListenerName] = SaslConfigs.ControllerMechanism;
        if (uses.Count > 0 && broker.Given.GetValueOrDefault(SaslConfigs.JaasFile) is { Length: > 0 } path
            && ReadFile(given[SaslConfigs.JaasFile] with { Text = path }, report) is { } sections)
            broker.JaasFile = sections;
        var used = new HashSet<string> { SaslConfigs.InitialCredentials };
        foreach (var (listener, key) in uses)
        {
            Check(() =>
            {
                var sasl = new SaslSettings(broker, listener);
                if (key is not null)
                    sasl.Credentials(key);
                used.UnionWith(sasl.Used);
                report.Warnings.AddRange(sasl.Warnings);
            });
        }

        if (broker.Given.GetValueOrDefault(SaslConfigs.InitialCredentials) is { } initial)
            Check(() => ScramCredentials.Parse(initial, () => [0]));
        if (report.Problems.Count == 0 && cluster is not { IsBroker: false })
            ReportUnused([.. broker.Given.Keys.Where(key => IsAboutLogins(key) && !used.Contains(key))], uses, report);

        void Check(Action read)
        {
            try
            {
                read();
            }
            catch (InvalidConfigException wrong)
            {
                report.Problems.Add((given.TryGetValue(wrong.Key, out var it) ? $"{it.Origin}: " : "") + wrong.Message);
            }
        }
    }

    private static bool IsAboutLogins(string key) => SaslConfigs.OfBroker.Any(config =>
        key.EndsWith(config.Name, StringComparison.Ordinal)
        && !key.StartsWith("delegation.", StringComparison.Ordinal));

    private static void ReportUnused(List<string> keys, Dictionary<string, string?> uses, SettingsReport report)
    {
        foreach (var same in keys.Order(StringComparer.Ordinal).GroupBy(key => uses.Count == 0 ? "no listener uses SASL"
            : key == SaslConfigs.InterBrokerMechanism || key == SaslConfigs.ControllerMechanism
                ? "this node logs in at no such listener of another node"
            : key == SaslConfigs.JaasFile ? "no mechanism takes its entry from a section KafkaServer of this file"
            : "no SASL listener and mechanism in use take their value from here"))
            report.Warnings.Add($"{string.Join(", ", same)}: no effect, {same.Key}");
    }

    /// <summary>Returns the sections of a JAAS file; null if the report says why it cannot be read.</summary>
    public static Dictionary<string, List<JaasEntry>>? ReadFile(GivenValue origin, SettingsReport report)
    {
        var path = origin.Text;
        try
        {
            using var file = File.OpenRead(Uri.TryCreate(path, UriKind.Absolute, out var url) && url.IsFile
                && !Path.IsPathRooted(path) ? url.LocalPath : path);
            var bytes = new byte[Jaas.MaxChars + 1];
            var count = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return count <= Jaas.MaxChars ? Jaas.ParseFile(SettingsText.Decode(bytes[..count]))
                : throw new FormatException($"a JAAS file may have at most {Jaas.MaxChars} bytes");
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException or FormatException)
        {
            report.Refuse(origin,
                wrong is FormatException ? wrong.Message : $"cannot read the JAAS file: {wrong.Message}");
            return null;
        }
    }

    [GeneratedRegex(
        """-Djava\.security\.auth\.login\.config==?("(?<path>[^"]*)"|'(?<path>[^']*)'|(?<path>[^\s"']+))""")]
    private static partial Regex FileOption();
}

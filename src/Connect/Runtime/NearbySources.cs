using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>Finds the sources among the connectors that a caller can see.</summary>
public static class NearbySources
{
    public static IReadOnlyList<NearbySource> Sources(this IConnectors connectors) =>
    [
        .. from state in connectors.States
           where state.Type == ConnectorType.Source
           let properties = connectors.Properties(state.Name)
           where properties is not null
           select new NearbySource(state.Name, properties) { Topics = [.. state.ActiveTopics] },
    ];

    /// <summary>The names of the connectors that write a sink's topics.</summary>
    /// <exception cref="ConnectorException">None does.</exception>
    public static IReadOnlyList<string> SourcesOf(this IConnectors connectors, string sink)
    {
        var listed = connectors.Properties(sink)?.GetValueOrDefault("topics", "") ?? "";
        var topics = connectors.States.Where(state => state.Name == sink).SelectMany(state => state.ActiveTopics)
            .Concat(listed.Split(',', StringSplitOptions.TrimEntries)).ToList();
        List<string> names =
            [.. connectors.Sources().Where(source => topics.Exists(source.Writes)).Select(source => source.Name)];
        return names.Count > 0 ? names : throw new ConnectorException(
            $"no source connector of this server is known to write the topics of {sink}",
            "name it with --source-connector, or with source_connector in the request. The sink of a view can be "
            + "compared only with its topic");
    }
}

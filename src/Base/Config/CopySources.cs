namespace Millrace.Base.Config;

/// <summary>The topic setting that ties a topic with copies of records to the topics that they come from.</summary>
public static class CopySources
{
    public const string Setting = "copy.source.topics";

    public static ConfigDefinition Definition { get; } = new(Setting, ConfigType.List, "",
        "The topics whose records the server has copied into this one. Reading it also needs Read on each of them.");
}

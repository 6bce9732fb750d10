using System.Globalization;

namespace Millrace.Base.Config;

// The typed keys. Each is a static field that adds itself to the list from which validation, the APIs and the
// documentation are derived, so a setting cannot be read without being known. SettingValues reads them.

public record StringSetting : ConfigDefinition
{
    public StringSetting(SettingList list, string name, string? standard, string documentation, ConfigRule? rule = null)
        : base(name, ConfigType.String, standard, documentation, rule) => list.Add(this);
}

/// <summary>A text that is never shown.</summary>
public sealed record PasswordSetting : StringSetting
{
    public PasswordSetting(SettingList list, string name, string? standard, string documentation)
        : base(list, name, standard, documentation) => Type = ConfigType.Password;
}

/// <summary>A file or a directory of the server.</summary>
public sealed record PathSetting : StringSetting
{
    public PathSetting(SettingList list, string name, string? standard, string documentation, ConfigRule? rule = null)
        : base(list, name, standard, documentation, rule) => IsPath = true;
}

/// <summary>The name of a Java class, which selects a built-in behaviour.</summary>
public sealed record ClassSetting : StringSetting
{
    public ClassSetting(SettingList list, string name, string? standard, string documentation)
        : base(list, name, standard, documentation) => Type = ConfigType.Class;
}

/// <summary>Items separated by commas. The rule applies to each item.</summary>
public sealed record ListSetting : ConfigDefinition
{
    public ListSetting(SettingList list, string name, string? standard, string documentation, ConfigRule? rule = null)
        : base(name, ConfigType.List, standard, documentation, rule) => list.Add(this);
}

public sealed record BoolSetting : ConfigDefinition
{
    public BoolSetting(SettingList list, string name, bool? standard, string documentation, ConfigRule? rule = null)
        : base(name, ConfigType.Boolean, standard is { } isOn ? isOn ? "true" : "false" : null, documentation, rule) =>
        list.Add(this);
}

public record IntSetting : ConfigDefinition
{
    public IntSetting(SettingList list, string name, int? standard, string documentation, ConfigRule? rule = null)
        : base(name, ConfigType.Int, standard?.ToString(CultureInfo.InvariantCulture), documentation, rule) =>
        list.Add(this);
}

/// <summary>An integer that must fit 16 bits.</summary>
public sealed record ShortSetting : IntSetting
{
    public ShortSetting(SettingList list, string name, short standard, string documentation, ConfigRule? rule = null)
        : base(list, name, standard, documentation, rule) => Type = ConfigType.Short;
}

public sealed record LongSetting : ConfigDefinition
{
    public LongSetting(SettingList list, string name, long? standard, string documentation, ConfigRule? rule = null)
        : base(name, ConfigType.Long, standard?.ToString(CultureInfo.InvariantCulture), documentation, rule) =>
        list.Add(this);
}

/// <summary>Its default is text, because Java and .NET write large numbers differently.</summary>
public sealed record DoubleSetting : ConfigDefinition
{
    public DoubleSetting(SettingList list, string name, string standard, string documentation, ConfigRule? rule = null)
        : base(name, ConfigType.Double, standard, documentation, rule) => list.Add(this);
}

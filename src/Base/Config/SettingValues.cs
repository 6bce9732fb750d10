using System.Globalization;

namespace Millrace.Base.Config;

/// <summary>The validated values of a broker, a topic, a group, a connector or a converter, by typed keys.</summary>
public abstract class SettingValues
{
    public string this[StringSetting setting] => TextOf(setting);

    public IReadOnlyList<string> this[ListSetting setting] => ConfigText.Items(TextOf(setting));

    public bool this[BoolSetting setting] => bool.Parse(TextOf(setting));

    public int this[IntSetting setting] => int.Parse(TextOf(setting), CultureInfo.InvariantCulture);

    public long this[LongSetting setting] => long.Parse(TextOf(setting), CultureInfo.InvariantCulture);

    public double this[DoubleSetting setting] => double.Parse(TextOf(setting), CultureInfo.InvariantCulture);

    /// <summary>The value in force, as text. It is found by the key's name, so a variant of a key reads the same.
    /// </summary>
    /// <exception cref="KeyNotFoundException">The setting is not one of these, or has no value.</exception>
    public abstract string TextOf(ConfigDefinition setting);
}

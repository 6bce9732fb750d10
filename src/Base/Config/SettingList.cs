using System.Collections;

namespace Millrace.Base.Config;

/// <summary>
/// Settings in the order of their declarations. Only the static initialisers of one class add to a list. They run from
/// top to bottom, so the list is declared above its keys, and whatever copies it below them.
/// </summary>
public sealed class SettingList : IReadOnlyList<ConfigDefinition>
{
    private readonly List<ConfigDefinition> _settings = [];

    public int Count => _settings.Count;

    public ConfigDefinition this[int index] => _settings[index];

    /// <summary>Adds a key of another list, or a variant of one. A new key adds itself.</summary>
    public T Add<T>(T setting) where T : ConfigDefinition
    {
        _settings.Add(setting);
        return setting;
    }

    /// <summary>Returns the settings, with each variant in place of the one that has its name.</summary>
    public IReadOnlyList<ConfigDefinition> With(params ConfigDefinition[] variants) =>
        _settings.ConvertAll(setting => Array.Find(variants, variant => variant.Name == setting.Name) ?? setting);

    public IEnumerator<ConfigDefinition> GetEnumerator() => _settings.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

using Millrace.Base.Config;

namespace Millrace.Connect.Config;

/// <summary>Files of settings on disk. <see cref="JavaProperties"/> has the rules of the format.</summary>
public static class PropertiesFile
{
    /// <summary>The maximum size of a file of settings or secrets.</summary>
    public const int MaxBytes = 4 << 20;

    /// <summary>The properties of the file, with their <see cref="ConfigReferences"/> resolved.</summary>
    /// <exception cref="ConfigException">The file cannot be read, or has a wrong escape or reference.</exception>
    public static Dictionary<string, string> Load(string path) => Parse(Read(path), path)
        .ToDictionary(
            property => property.Key, property => ConfigReferences.BuiltIn.Resolve(property.Key, property.Value));

    /// <summary>The text of the file, in whichever encoding it was saved.</summary>
    /// <exception cref="ConfigException">The file cannot be read.</exception>
    public static string Read(string path) => SettingsText.Decode(ReadBytes(path));

    /// <exception cref="ConfigException">The file cannot be read, or exceeds <see cref="MaxBytes"/>.</exception>
    public static byte[] ReadBytes(string path)
    {
        if (Directory.Exists(path))
            throw new ConfigException(path, null, "cannot be read: it is a directory; give a file");
        try
        {
            // A pipe has no length, so the limit is checked while reading.
            using var file = File.OpenRead(path);
            using var bytes = new MemoryStream();
            var chunk = new byte[16 << 10];
            for (int count; bytes.Length <= MaxBytes && (count = file.Read(chunk)) > 0;)
                bytes.Write(chunk, 0, count);
            return bytes.Length <= MaxBytes ? bytes.ToArray()
                : throw new ConfigException(path, null, $"exceeds {MaxBytes >> 20} MiB, the limit for settings");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ConfigException(path, null, $"cannot be read: {e.Message}");
        }
    }

    /// <summary>The values by key; of equal keys the last counts.</summary>
    /// <param name="text">The text of a .properties file.</param>
    /// <param name="path">The file, for the error.</param>
    /// <exception cref="ConfigException">A line cannot be used. The message has no value in it.</exception>
    public static Dictionary<string, string> Parse(string text, string? path = null)
    {
        var properties = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in JavaProperties.Read(text))
        {
            var place = path is null ? $"line {line.Line}" : $"{path}:{line.Line}";
            properties[line.Key] = line.Error is null ? line.Value
                : throw new ConfigException(line.HasSeparator ? $"{place}: {line.Key}" : place, null, line.Error);
        }

        return properties;
    }
}

namespace Millrace.Credentials.Certificates;

/// <summary>A setting's value, with the name under which errors report it. The default is a setting that is not set.
/// </summary>
public readonly record struct TlsSetting(string Name, string? Value)
{
    public bool IsSet => Value is { Length: > 0 };

    /// <summary>The value may be a password or a key, so only the name is printed.</summary>
    public override string ToString() => Name;

    /// <summary>This setting if it is set or the other is not, and otherwise the other.</summary>
    internal TlsSetting Or(TlsSetting other) => IsSet || (Name is not null && !other.IsSet) ? this : other;
}

using System.Text.RegularExpressions;

namespace Millrace.Shared.Simulated;

/// <content>
/// The rules of Windows for files that are open with FILE_SHARE_DELETE, in their strictest form, and for names.
/// 1. An open file may be renamed or deleted, but not replaced.
/// 2. A deleted file keeps its name until it is closed.
/// 3. A directory with an open file can be neither renamed nor deleted.
/// 4. Names that differ only in case are the same. Some characters and the names of devices are reserved.
/// </content>
internal sealed partial class SimDisk
{
    private readonly List<SimFile> _opened = [];
    private readonly List<(SimDirectory Parent, string Name, SimFile File)> _deletedWhileOpen = [];

    public bool HasWindowsRules { get; set; }

    /// <summary>Gets the message of each call that breaks those rules, before the call fails.</summary>
    public Action<string>? OnWindowsRefusal { get; set; }

    private void NoteOpened(SimFile file)
    {
        if (HasWindowsRules)
            _opened.Add(file);
    }

    private void NoteClosed(SimFile file)
    {
        if (_opened.Remove(file) && !_opened.Contains(file))
            _deletedWhileOpen.RemoveAll(deleted => deleted.File == file);
    }

    private void NoteDeleted(SimDirectory parent, string name, SimFile file)
    {
        if (_opened.Contains(file))
            _deletedWhileOpen.Add((parent, name, file));
    }

    private void CheckNewName(SimDirectory parent, string path)
    {
        if (!HasWindowsRules)
            return;
        string name = NameOf(path);
        if (Reserved().IsMatch(name))
            Refuse($"{path} is no legal name");
        if (parent.Names.Keys.Any(other => other != name && other.Equals(name, StringComparison.OrdinalIgnoreCase)))
            Refuse($"{path} differs only in case from an existing name");
        if (_deletedWhileOpen.Exists(deleted => deleted.Parent == parent && deleted.Name == name))
            Refuse($"{path} is the name of a deleted file that is still open");
        if (parent.Names.GetValueOrDefault(name) is SimFile replaced && _opened.Contains(replaced))
            Refuse($"{path} is open, and cannot be replaced");
    }

    private void CheckNothingIsOpenIn(SimDirectory directory, string path)
    {
        if (!HasWindowsRules)
            return;
        if (Files(directory, $"{path}/").FirstOrDefault(it => _opened.Contains(it.File)).Path is { } open)
            Refuse($"{open} is open, so its directory can be neither renamed nor deleted");
        if (_deletedWhileOpen.Find(deleted => deleted.Parent == directory).Name is { } name)
            Refuse($"{path}/{name} is deleted but open, so its directory can be neither renamed nor deleted");
    }

    private void Refuse(string message)
    {
        OnWindowsRefusal?.Invoke($"On Windows, {message}.");
        throw new IOException($"On Windows, {message}.");
    }

    [GeneratedRegex(@"[<>:""\\|?*]|[. ]$|^(CON|PRN|AUX|NUL|COM\d|LPT\d)(\.|$)", RegexOptions.IgnoreCase)]
    private static partial Regex Reserved();
}

using System.Reflection;
using System.Runtime.CompilerServices;

namespace Millrace;

/// <summary>
/// Loads the generic code of pipelines, streams and views, which a published program has in an assembly of its own
/// (decision 0002). It comes with the first database driver, so that a server without sources does not pay for it.
/// </summary>
internal static class PrecompiledCode
{
    public static void LoadWithDriver() => AppDomain.CurrentDomain.AssemblyLoad += (_, loaded) =>
    {
        // The runtime searches an assembly for such code only once that assembly has been initialized.
        if (loaded.LoadedAssembly.GetName().Name is "Npgsql" or "MySqlConnector" or "MongoDB.Driver")
            RuntimeHelpers.RunModuleConstructor(Assembly.Load("Millrace.Precompiled").ManifestModule.ModuleHandle);
    };
}

using System.IO.Compression;
using Mono.Cecil;
using Mono.Cecil.Cil;
using MethodBase = System.Reflection.MethodBase;

namespace Millrace.Profile;

/// <summary>
/// Writes a profile in the MIBC format that the ReadyToRun compiler reads: a zipped assembly whose code never runs. Its
/// AssemblyDictionary method lists the groups, each with the assemblies it refers to. A group is a method that loads
/// the token of each profiled method.
/// </summary>
internal static class Mibc
{
    public static void Write(string path, IEnumerable<MethodBase> methods)
    {
        using var module = ModuleDefinition.CreateModule(
            "start", new ModuleParameters { Kind = ModuleKind.Dll, ReflectionImporterProvider = new Importers() });
        var dictionary = Define(module, "AssemblyDictionary");
        foreach (var group in methods.Where(CanBeNamed).GroupBy(Assemblies))
        {
            var list = Define(module, group.Key);
            foreach (var method in group)
                Name(list, module.ImportReference(method));
            dictionary.Emit(OpCodes.Ldstr, group.Key);
            Name(dictionary, list.Body.Method);
        }

        File.Delete(path);
        using var zip = ZipFile.Open(path, ZipArchiveMode.Update);
        using var entry = zip.CreateEntry(Path.GetFileName(path) + ".dll", CompressionLevel.SmallestSize).Open();
        module.Write(entry);
    }

    private static ILProcessor Define(ModuleDefinition module, string name)
    {
        var method = new MethodDefinition(name, MethodAttributes.Static, module.ImportReference(typeof(void)));
        module.GetType("<Module>").Methods.Add(method);
        return method.Body.GetILProcessor();
    }

    private static void Name(ILProcessor code, MethodReference method)
    {
        code.Emit(OpCodes.Ldtoken, method);
        code.Emit(OpCodes.Pop);
    }

    /// <summary>Whether Cecil can import the method. It cannot import signatures with function pointers.</summary>
    private static bool CanBeNamed(MethodBase method) =>
        method.DeclaringType is not null && !method.GetParameters().Any(parameter =>
            (parameter.ParameterType.GetElementType() ?? parameter.ParameterType).IsFunctionPointer)
        && method is not System.Reflection.MethodInfo { ReturnType.IsFunctionPointer: true };

    /// <summary>The method's group key: the name of its own assembly, then those of its type arguments.</summary>
    private static string Assemblies(MethodBase method)
    {
        Type[] types = [method.DeclaringType!, .. method.IsGenericMethod ? method.GetGenericArguments() : []];
        return string.Concat(types.SelectMany(Parts).Select(type => $"{type.Assembly.GetName().Name};").Distinct());

        static IEnumerable<Type> Parts(Type type) => type.GenericTypeArguments.SelectMany(Parts).Prepend(type);
    }

    private sealed class Importers : IReflectionImporterProvider
    {
        public IReflectionImporter GetReflectionImporter(ModuleDefinition module) => new Importer(module);
    }

    /// <summary>
    /// Generic code over reference types is compiled once, for the type __Canon. The compiler skips such a method
    /// unless the profile has that type in an assembly of its own.
    /// </summary>
    private sealed class Importer : DefaultReflectionImporter
    {
        private readonly AssemblyNameReference _canon = new("System.Private.Canon", new Version(0, 0, 0, 0));

        public Importer(ModuleDefinition module)
            : base(module) => module.AssemblyReferences.Add(_canon);

        protected override IMetadataScope ImportScope(Type type) =>
            type.FullName == "System.__Canon" ? _canon : base.ImportScope(type);
    }
}

using Mono.Cecil;

namespace Pryvd.Tests.House;

/// <summary>The assemblies of the projects below src/pryvd, for tests that inspect compiled code.</summary>
internal sealed class CompiledProgram : IDisposable
{
    private readonly DefaultAssemblyResolver _resolver = new();

    public CompiledProgram()
    {
        _resolver.AddSearchDirectory(AppContext.BaseDirectory);
        _resolver.AddSearchDirectory(Path.GetDirectoryName(typeof(object).Assembly.Location));
        Modules =
        [
            .. Directory
                .EnumerateFiles(Path.Combine(Repository.Root, "src/pryvd"), "*.csproj", SearchOption.AllDirectories)
                .Where(project => Path.GetFileName(project) is not ("pryvd-guard.csproj" or "pryvd-mirror.csproj"))
                .Select(Path.GetFileNameWithoutExtension)
                .Select(name => new AssemblyNameReference(name, typeof(Daemon).Assembly.GetName().Version))
                .Select(name => _resolver.Resolve(name).MainModule),
        ];
    }

    public IReadOnlyList<ModuleDefinition> Modules { get; }

    /// <summary>The types that are not nested in another type.</summary>
    public IEnumerable<TypeDefinition> Types => Modules.SelectMany(module => module.Types);

    public void Dispose() => _resolver.Dispose();
}

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddSingleton<Orders>().AddHostedService(services => services.GetRequiredService<Orders>());

var app = builder.Build();
app.MapGet("/", (Orders orders) => orders.Statuses);
app.Run();

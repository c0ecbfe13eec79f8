from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("accounts", "0001_initial"),)
    operations = (
        migrations.AddField("tenant", "customer", models.CharField(db_index=True, default="", max_length=255)),
    )
